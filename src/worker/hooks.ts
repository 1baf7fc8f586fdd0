import { isThenable } from '../base/interop/is-thenable.js';
import { isPolluted } from '../base/interop/prototype-pollution.js';
import { isSerializer, type Serializer } from '../base/serialization/serializer.js';
import type { SolverHooks } from '../base/types/solver.js';

/** Calls a hook as a method, if it was given. */
export const callHook = (
  hooks: SolverHooks,
  name: Exclude<keyof SolverHooks, 'serializer'>,
  ...data: unknown[]
): unknown =>
  isPolluted(hooks, name)
    ? undefined
    : (hooks[name] as ((...data: unknown[]) => unknown) | undefined)?.apply(hooks, data);

export const serializerOf = (hooks: SolverHooks): Serializer | undefined =>
  isPolluted(hooks, 'serializer') ? undefined : hooks.serializer;

/**
 * Throws a `TypeError` if a hook is unknown, the serializer is invalid, or a function is given in place of the hooks.
 * Workers do not load the option validators, to stay small.
 */
export function checkHooks(hooks: object, known: string[] = ['setup', 'teardown', 'onBroadcast', 'serializer']): void {
  for (const name of typeof hooks === 'function' ? ['(a function)'] : Object.keys(hooks)) {
    if (!known.includes(name)) throw new TypeError(`unknown hook ${name}: did you mean { ${known.join(', ')} }?`);
  }
  const serializer: unknown = serializerOf(hooks);
  if (serializer !== undefined && !isSerializer(serializer))
    throw new TypeError('serializer must be an object with the functions encode and decode');
}

/**
 * Calls `work` and reports its result: at once if `work` is synchronous, later if it returns a promise.
 * Exactly one of the two callbacks is called, exactly once, even if a thenable misbehaves.
 */
export function callMaybeAsync<R>(
  work: () => R | PromiseLike<R>,
  succeeded: (value: R) => void,
  failed: (error: unknown) => void,
): void {
  let result: R | PromiseLike<R>;
  let isAsync: boolean;
  try {
    result = work();
    isAsync = isThenable(result);
  } catch (error) {
    return failed(error);
  }
  if (isAsync) Promise.resolve(result).then(succeeded, failed);
  else succeeded(result as R);
}
