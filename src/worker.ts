/**
 * API for files that run in a thread: workers that solve tasks, and schedulers that have their own thread.
 *
 * @module rearguard/worker
 * @group Reference
 */

export type { Solvers, SolversModule } from './base/contract/named-solvers.js';
export type { Several, Solve, Solved, SolverHooks, SolverModule, Steps, TaskContext } from './base/contract/solver.js';
export type { MakeTasks, SchedulerModule } from './base/contract/thread-scheduler.js';
export type { TransferList } from './base/contract/transfer-list.js';
export type { Serializer } from './base/serialization/serializer.js';
export { exposeScheduler } from './worker/expose/expose-scheduler.js';
export { exposeSolver } from './worker/expose/expose-solver.js';
export { exposeSolvers } from './worker/expose/expose-solvers.js';
export { RetryAfterError } from './worker/retry-after-error.js';
export { transfer } from './worker/transfer.js';
