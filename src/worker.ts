/**
 * The API for worker files: expose a solver (task handler), or a scheduler (task source) that runs in a dedicated
 * thread.
 *
 * @module rearguard/worker
 * @group Reference
 */

export type {
  ResultGenerator,
  ResultStream,
  SetupContext,
  Solve,
  SolverHooks,
  SolverModule,
  SolverResult,
  Solvers,
  SolversModule,
  TaskContext,
} from './base/protocol/solver-types.js';
export type { Serializer } from './base/serialization/serializer.js';
export { RetryAfterError } from './errors.js';
export type { SchedulerModule, TaskFactory } from './options/scheduler-types.js';
export { exposeScheduler, exposeSolver, exposeSolvers } from './solver/expose.js';
export { transfer } from './solver/task-context.js';
export type { TransferList } from './task.js';
