/**
 * The API for worker files: expose a solver (task handler), or a scheduler (task source) that runs in a dedicated
 * thread.
 *
 * @module rearguard/worker
 * @group Reference
 */

export type { Serializer } from './base/serialization/serializer.js';
export type { Solvers, SolversModule } from './base/types/named-solvers.js';
export type {
  ResultGenerator,
  ResultStream,
  Solve,
  SolverHooks,
  SolverModule,
  SolverResult,
  TaskContext,
} from './base/types/solver.js';
export type { SchedulerModule, TaskFactory } from './base/types/thread-scheduler.js';
export type { TransferList } from './base/types/transfer-list.js';
export { exposeScheduler } from './worker/expose/expose-scheduler.js';
export { exposeSolver } from './worker/expose/expose-solver.js';
export { exposeSolvers } from './worker/expose/expose-solvers.js';
export { RetryAfterError } from './worker/retry-after-error.js';
export { transfer } from './worker/transfer.js';
