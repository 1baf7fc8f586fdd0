import type { Solvers, SolversModule } from '../base/types/named-solvers.js';
import type { SolverHooks, SolverModule } from '../base/types/solver.js';
import type { RunningTask } from './task-context.js';

/**
 * Combines named solvers into one solver, which passes each task to the solver that its frame names.
 *
 * @param call - the public function that was given the solvers, for errors
 * @throws TypeError: there is no solver, one is not a function, or a name cannot be used
 */
export function selectSolver<S extends Solvers>(
  call: string,
  solvers: S,
  hooks: SolverHooks,
): SolversModule<S> & SolverModule<unknown, unknown> {
  const byName = new Map(solvers && typeof solvers === 'object' ? Object.entries(solvers) : []);
  if (byName.size === 0) throw new TypeError(`${call}: pass an object with at least one solver, such as { hash }`);
  for (const [name, solve] of byName) {
    if (typeof solve !== 'function') throw new TypeError(`${call}: "${name}" must be a function, not ${typeof solve}`);
    if (name === '') throw new TypeError(`${call}: a solver cannot have the name "${name}"`);
  }
  return {
    solvers,
    hooks,
    solverNames: [...byName.keys()],
    solve(task, context) {
      const { solver = '' } = (context as RunningTask).frame;
      const solve = byName.get(solver);
      // The pool has checked the name with its first worker, but the file may have changed since.
      if (!solve) throw new TypeError(`this worker has no solver "${solver}"`);
      return solve.call(solvers, task, context);
    },
  };
}
