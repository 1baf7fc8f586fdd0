import type { SolverModule } from '../../../base/types/solver.js';
import { callHook, serializerOf } from '../../../worker/hooks.js';

type Module = SolverModule<unknown, unknown>;

/** Each call gets a new promise, because a shared one would retain everything that awaits it. */
const never = (): Promise<never> => new Promise(() => undefined);

/**
 * Wraps the module of an inline worker. There is no thread to terminate, so this stops calling its functions once the
 * worker is dead.
 */
export function guardModule(module: Module, isDead: () => boolean): Module {
  const { solve, hooks } = module;
  return {
    ...module,
    solve: (task, context) => (isDead() ? never() : solve(task, context)),
    hooks: {
      serializer: serializerOf(hooks),
      setup: (data) => (isDead() ? never() : callHook(hooks, 'setup', data)),
      teardown: () => (isDead() ? never() : callHook(hooks, 'teardown')),
      onBroadcast: (message) => (isDead() ? never() : callHook(hooks, 'onBroadcast', message)),
    },
  };
}
