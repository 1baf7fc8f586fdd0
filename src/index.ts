/**
 * The API for the main thread: pools, schedulers and errors.
 *
 * @module rearguard
 * @group Reference
 */

export type { BatchContext, BatchSolverModule, SolveBatch, WindowOptions } from './base/contract/batch-solver.js';
export type { Journal } from './base/contract/journal.js';
export type { LogLine } from './base/contract/log-line.js';
export type {
  OnlyWithSolvers,
  SolverResult,
  Solvers,
  SolversModule,
  SolversOf,
  SolverTask,
  WithSolver,
} from './base/contract/named-solvers.js';
export type { DeadLetter, FailedAttempt, Outcome, OutcomeFacts } from './base/contract/outcome.js';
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
  TaskOptions,
  WorkerPoolOptions,
} from './base/contract/pool-options.js';
export type {
  HostDetails,
  Percentiles,
  Phase,
  PoolStatus,
  SolverStatus,
  WorkerStatus,
} from './base/contract/pool-status.js';
export type { Member, MemberState, Quorum } from './base/contract/quorum.js';
export type { DemandScheduler, ReadableStreamLike, Scheduler, TaskSource } from './base/contract/scheduler.js';
export type { Several, Solve, Solved, SolverHooks, SolverModule, Steps, TaskContext } from './base/contract/solver.js';
export type { Overflow } from './base/contract/source.js';
export type {
  DataArgument,
  DataOf,
  MakeTasks,
  ScheduledBy,
  SchedulerModule,
  SchedulerOf,
  ThreadInput,
  ThreadScheduler,
} from './base/contract/thread-scheduler.js';
export type { TransferList } from './base/contract/transfer-list.js';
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
} from './base/contract/worker-input.js';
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
} from './base/errors/error-classes.js';
export type { QueueControl, QueuedTask, QueuePolicy } from './base/queue-policy.js';
export type { CloseOptions } from './pool/api/close-options.js';
export { type DrainOnSignalsOptions, drainOnSignals } from './pool/api/drain-on-signals.js';
export { type MapAsyncContext, type MapAsyncOptions, mapAsync } from './pool/api/map-async.js';
export type { NamedPool, NamedSolveOptions } from './pool/api/named-pool.js';
export { openPool } from './pool/api/open-pool.js';
export type { HasCrew, Pool, ProfileOptions } from './pool/api/pool.js';
export { type PullFromOptions, pullFrom } from './pool/api/pull-from.js';
export { sharedPool } from './pool/api/shared-pool.js';
export { solveWith } from './pool/api/solve-with.js';
export { workerPool } from './pool/api/worker-pool.js';
export type { WorkerPool } from './pool/api/worker-pool-observable.js';
export type { PausableObservable } from './pool/streams/pausable-observable.js';
export { fromDemand } from './scheduler/adapters/from-demand.js';
export { fromThread } from './scheduler/adapters/from-thread.js';
