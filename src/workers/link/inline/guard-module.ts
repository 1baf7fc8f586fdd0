import { isThenable } from '../../../base/interop/is-thenable.js';
import { terminateStrayWorker } from '../../../base/interop/terminate-stray-worker.js';
import type { SolverModule } from '../../../base/types/solver.js';
import { callHook, serializerOf } from '../../../worker/hooks.js';

type Module = SolverModule<unknown, unknown>;

const RETURNED_WORKER =
  'worker is a function with parameters, which is taken for a solver, but it returned a Worker (that was ended): ' +
  'give a function without parameters that makes one, such as () => new PrimesWorker()';

/** Each call gets a new promise, because a shared one would retain everything that awaits it. */
const never = (): Promise<never> => new Promise(() => undefined);

/**
 * Wraps the module of an inline worker. There is no thread to terminate, so this stops calling its functions once the
 * worker is dead. A function that returns a `Worker` was meant as a factory, which is reported to `fail`.
 */
export function guardModule(module: Module, isDead: () => boolean, fail: (reason: string) => void): Module {
  const { solve, hooks } = module;
  const checkResult = (result: unknown): unknown => {
    if (!terminateStrayWorker(result)) return result;
    fail(RETURNED_WORKER);
    return never();
  };
  return {
    ...module,
    solve(task, context) {
      if (isDead()) return never();
      const result: unknown = solve(task, context);
      return isThenable(result) ? Promise.resolve(result).then(checkResult) : checkResult(result);
    },
    hooks: {
      serializer: serializerOf(hooks),
      setup: (data) => (isDead() ? never() : callHook(hooks, 'setup', data)),
      teardown: () => (isDead() ? never() : callHook(hooks, 'teardown')),
      onBroadcast: (message) => (isDead() ? never() : callHook(hooks, 'onBroadcast', message)),
    },
  };
}
