import type { SolverModule } from '../../../base/contract/solver.js';
import { callHook, serializerOf } from '../../../worker/hooks.js';

/**
 * Returns a promise for a call that is not made. Each call gets a new one: a shared promise would retain everything
 * that awaits it.
 */
const never = (): Promise<never> => new Promise(() => undefined);

/**
 * Wraps a module so that its functions are no longer called once the worker is dead. There is no thread to end, so its
 * runtime would continue.
 */
export function stopAfterCrash(
  module: SolverModule<unknown, unknown>,
  isDead: () => boolean,
): SolverModule<unknown, unknown> {
  const { solve, hooks } = module;
  const unlessDead = (work: () => unknown): unknown => (isDead() ? never() : work());
  return {
    ...module,
    solve: (task, context) => (isDead() ? never() : solve(task, context)),
    hooks: {
      serializer: serializerOf(hooks),
      setup: (data) => unlessDead(() => callHook(hooks, 'setup', data)),
      teardown: () => unlessDead(() => callHook(hooks, 'teardown')),
      onBroadcast: (message) => unlessDead(() => callHook(hooks, 'onBroadcast', message)),
    },
  };
}
