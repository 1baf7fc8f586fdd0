import type { BatchSolverModule, SolveBatch } from '../../base/contract/batch-solver.js';
import type { SolverHooks } from '../../base/contract/solver.js';
import { windowSolver } from '../window-solver.js';
import { checkHooks } from './check-hooks.js';
import { requireFunction } from './expose-role.js';
import { exposeModule } from './expose-solver.js';

/**
 * Makes this file a worker that solves many tasks in one call, for work that is cheaper together: inserts, inference.
 * The pool collects the tasks as its option `window` says. Each task still has its own outcome, retries and dead letter.
 * Otherwise it works like `exposeSolver`.
 *
 * ```marbles
 * window: up to 3 tasks in one call
 *
 * scheduler   a-b-c-----d-----(e|)
 * solveBatch  ----(abc)-------(de)-------
 * pool$       -----------(ABC)------(DE|)
 * ```
 *
 * **Errors** A result that cannot be cloned fails its own task. If the solver throws or runs out of time, the window
 * runs again as it was, as often as `retry` allows. Then it is halved until the bad task is alone. Only there do attempts
 * count. After 16 splits without a success, which looks like an outage, a window is split only every 10 ms. To wait for
 * a service instead, throw a `RetryAfterError`, or return one in place of a result. If the worker is
 * lost, the window runs again alone in a worker, then one by one. So the solver should do all of its work or none, or be
 * safe to repeat. If it returns no array of the right length, each task fails with a `TaskError`.
 *
 * **Cancellation** A cancelled task leaves its window if that still waits. Otherwise its result is ignored.
 * `context.signal` is aborted once no task of the window is wanted.
 *
 * @typeParam T - one task.
 * @typeParam R - one result.
 * @param solveBatch - solves one window: `(tasks, context) => results`; see `SolveBatch`. To move a result, wrap it with
 * `transfer`, not the array.
 * @param hooks - `setup`, `onBroadcast` and `teardown`, as in `exposeSolver`.
 * @returns the solver as a value. Export it, for the types of task and result and for tests.
 * @throws TypeError: `solveBatch` is not a function, or a hook is unknown. If a pool started the file, the pool then fails
 * with `SpawnError`.
 * @example
 * {@includeCode ../../../docs/snippets/guides/insert.worker.ts}
 */
export function exposeBatchSolver<T, R>(
  solveBatch: SolveBatch<T, R>,
  hooks: SolverHooks = {},
): BatchSolverModule<T, R> {
  requireFunction('exposeBatchSolver', solveBatch);
  checkHooks(hooks);
  const module = windowSolver(solveBatch, hooks);
  exposeModule(module, exposeBatchSolver);
  return module;
}
