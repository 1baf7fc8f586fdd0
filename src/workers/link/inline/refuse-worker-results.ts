import type { SolverModule } from '../../../base/contract/solver.js';
import { isThenable } from '../../../base/interop/is-thenable.js';
import { terminateStrayWorker } from '../../../base/interop/terminate-stray-worker.js';

/**
 * Wraps a module so that its solver cannot return workers. A function that returns a worker was not meant to be a
 * solver: the worker is terminated, `refuse` is called, and the task gets no answer.
 */
export function refuseWorkers(
  module: SolverModule<unknown, unknown>,
  refuse: () => void,
): SolverModule<unknown, unknown> {
  const { solve } = module;
  const checkResult = (result: unknown): unknown => {
    if (!terminateStrayWorker(result)) return result;
    refuse();
    return new Promise(() => undefined);
  };
  return {
    ...module,
    solve(task, context) {
      const result: unknown = solve(task, context);
      return isThenable(result) ? Promise.resolve(result).then(checkResult) : checkResult(result);
    },
  };
}

/** The reason that is reported if a solver has returned a worker. */
export const REFUSED: string =
  'worker is a function with parameters, which is taken for a solver, but it returned a Worker (that was ended): ' +
  'give a function without parameters that makes one, such as () => new PrimesWorker()';
