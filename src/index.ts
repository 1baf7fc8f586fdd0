/**
 * The API for the main thread: pools, schedulers and errors.
 *
 * @module rearguard
 * @group Reference
 */

export type { CloseOptions } from './api/close-options.js';
export { type DrainOnSignalsOptions, drainOnSignals } from './api/drain-on-signals.js';
export { type MapAsyncContext, type MapAsyncOptions, mapAsync } from './api/map-async.js';
export type { NamedPool, NamedSolveOptions } from './api/named-pool.js';
export { openPool } from './api/open-pool.js';
export type { HasCrew, Pool, ProfileOptions, TaskOptions } from './api/pool.js';
export { type PullFromOptions, pullFrom } from './api/pull-from.js';
export { sharedPool } from './api/shared-pool.js';
export { solveWith } from './api/solve-with.js';
export { workerPool } from './api/worker-pool.js';
export type { WorkerPool } from './api/worker-pool-observable.js';
export type { PausableObservable } from './compose/pausable-observable.js';
export type { BatchContext, BatchSolverModule, SolveBatch, WindowOptions } from './contract/batch-solver.js';
export type { Journal } from './contract/journal.js';
export type { LogLine } from './contract/log-line.js';
export type {
  OnlyWithSolvers,
  SolverResult,
  Solvers,
  SolversModule,
  SolversOf,
  SolverTask,
  WithSolver,
} from './contract/named-solvers.js';
export type { DeadLetter, FailedAttempt, Outcome, OutcomeFacts } from './contract/outcome.js';
export type {
  OpenPoolOptions,
  PayloadOptions,
  PerKey,
  PoolOptions,
  Rate,
  Recycle,
  Rerun,
  ResourceLimits,
  Retry,
  SolveOptions,
  WorkerPoolOptions,
} from './contract/pool-options.js';
export type {
  HostDetails,
  Percentiles,
  Phase,
  PoolStatus,
  SolverStatus,
  WorkerStatus,
} from './contract/pool-status.js';
export type { Member, MemberState, Quorum } from './contract/quorum.js';
export type { DemandScheduler, ReadableStreamLike, Scheduler, TaskSource } from './contract/scheduler.js';
export type { Several, Solve, Solved, SolverHooks, SolverModule, Steps, TaskContext } from './contract/solver.js';
export type { Overflow } from './contract/source.js';
export type {
  DataArgument,
  DataOf,
  MakeTasks,
  ScheduledBy,
  SchedulerModule,
  SchedulerOf,
  ThreadInput,
  ThreadScheduler,
} from './contract/thread-scheduler.js';
export type { TransferList } from './contract/transfer-list.js';
export type {
  HasSolvers,
  NamedWorker,
  NoSolver,
  OnlyWithFile,
  ResultOf,
  SolverOf,
  SolversOfWorker,
  SolvesAs,
  TaskOf,
  WorkerInput,
  WorkerLike,
  WorkerModule,
  WorkerOf,
} from './contract/worker-input.js';
export {
  OptionError,
  OverflowError,
  PoolClosedError,
  QueueFullError,
  RearguardError,
  SourceError,
  SpawnError,
  type StreamCounts,
  TaskError,
  TaskTimeoutError,
  TeardownError,
  WorkerLostError,
} from './errors/error-classes.js';
export { fromDemand } from './source/from-demand.js';
export { fromThread } from './source/from-thread.js';
