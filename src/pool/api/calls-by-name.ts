import { refusal } from '../../platform/option-rules.js';
import { checkForCaller } from '../calls/caller-stack.js';
import { checkTaskOptions } from '../options/check-options.js';

/** `await` and `JSON.stringify` would call these. */
const CALLED_BY_LANGUAGE = ['then', 'toJSON'];

/** Creates `pool.call`. It has a method for any name, because the names are not known before a worker has started. */
export function callsByName(run: (task: unknown, options: object) => Promise<unknown>): object {
  const method = (solver: string) => async (task: unknown, options?: object) => {
    const checked = options === undefined ? undefined : checkForCaller(checkTaskOptions, options);
    if (checked?.solver !== undefined) throw refusal('solver', checked.solver, `left out in call.${solver}()`);
    return run(task, { ...checked, solver });
  };
  return new Proxy(
    {},
    { get: (_, name) => (typeof name === 'string' && !CALLED_BY_LANGUAGE.includes(name) ? method(name) : undefined) },
  );
}
