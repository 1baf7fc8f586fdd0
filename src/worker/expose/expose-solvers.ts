import type { Solvers, SolversModule } from '../../base/types/named-solvers.js';
import type { SolverHooks } from '../../base/types/solver.js';
import { checkHooks } from '../hooks.js';
import { selectSolver } from '../select-solver.js';
import { exposeModule } from './expose-solver.js';

/**
 * Exposes several named solvers (task handlers) from one worker file, like named exports in piscina or methods in
 * workerpool. Select one with `Pool.solver` or `namedSolver`. In other respects it works like `exposeSolver`.
 *
 * ```marbles
 * Two solvers take turns in one worker
 *
 * hash jobs   abc-------------
 * count jobs  ---xy-----------
 * worker 1    a==x==b==y==c==-
 * results     ---A--X--B--Y--C
 * ```
 *
 * The solvers share the workers and their hooks. The pool keeps a separate queue, batch size and statistics for each. A
 * child task goes to the solver of its parent.
 *
 * @typeParam S - the solvers by name.
 * @param solvers - an object whose own properties are the solvers, at least one. Any name except `''`, `then` and
 *   `toJSON` is allowed.
 * @param hooks - `setup`, `onBroadcast` and `teardown`, as in `exposeSolver`.
 * @returns the solvers as a value. Export it, so that `WorkerOf<typeof import('./solve.worker.js')>` knows their names
 *   and types, and so that a test can run them without a thread.
 * @throws TypeError: there is no solver, one is not a function, a name cannot be used, or a hook is unknown. If a pool
 *   started the file, the pool then fails with `SpawnError`.
 * @example
 * {@includeCode ../../../docs/snippets/guides/text.worker.ts}
 */
export function exposeSolvers<S extends Solvers>(solvers: S, hooks: SolverHooks = {}): SolversModule<S> {
  checkHooks(hooks);
  const module = selectSolver('exposeSolvers', solvers, hooks);
  exposeModule(module, exposeSolvers);
  return module;
}
