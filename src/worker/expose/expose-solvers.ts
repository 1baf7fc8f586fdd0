import type { Solvers, SolversModule } from '../../base/types/named-solvers.js';
import type { SolverHooks } from '../../base/types/solver.js';
import { checkHooks } from '../hooks.js';
import { selectSolver } from '../select-solver.js';
import { exposeModule } from './expose-solver.js';

/**
 * Makes this file a worker with several solvers, like the named exports of piscina or the methods of workerpool. A pool
 * chooses one with `Pool.solver` or `namedSolver`. Otherwise it works like `exposeSolver`.
 *
 * ```marbles
 * Two solvers take turns in one worker
 *
 * call.hash   abc-------------
 * call.count  ---xy-----------
 * worker 1    a==x==b==y==c==-
 * results     ---A--X--B--Y--C
 * ```
 *
 * The solvers share the workers and their hooks. The pool keeps their queues, batch sizes and statistics apart. A child
 * task goes to the solver of its parent.
 *
 * @typeParam S - the solvers by their names.
 * @param solvers - an object whose own properties are the solvers, at least one. Any name but `''`, `then` and `toJSON` will do.
 * @param hooks - `setup`, `onBroadcast` and `teardown`, as in `exposeSolver`.
 * @returns the solvers as a value. Export it, so that `WorkerOf<typeof import('./solve.worker.js')>` knows their names
 * and types, and so that a test can run them without a thread.
 * @throws TypeError: there is no solver, one is not a function, a name cannot be used, or a hook is unknown. If a pool
 * started the file, the pool then fails with `SpawnError`.
 * @example
 * {@includeCode ../../../docs/snippets/guides/text.worker.ts}
 */
export function exposeSolvers<S extends Solvers>(solvers: S, hooks: SolverHooks = {}): SolversModule<S> {
  checkHooks(hooks);
  const module = selectSolver('exposeSolvers', solvers, hooks);
  exposeModule(module, exposeSolvers);
  return module;
}
