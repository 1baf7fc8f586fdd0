/**
 * The API for the main thread: pools, schedulers and errors.
 *
 * @module rearguard
 * @group Reference
 */

export type { LogLine } from './base/contract/log-line.js';
export type { DeadLetter, FailedAttempt, Outcome } from './base/contract/outcome.js';
export type {
  OpenPoolOptions,
  PoolOptions,
  SolveOptions,
  TaskOptions,
  WorkerPoolOptions,
} from './base/contract/pool-options.js';
export type { Phase, PoolStatus, WorkerStatus } from './base/contract/pool-status.js';
export type { MemberState, Quorum } from './base/contract/quorum.js';
export type { DemandScheduler, Scheduler } from './base/contract/scheduler.js';
export type { ThreadScheduler } from './base/contract/thread-scheduler.js';
export type { WorkerInput, WorkerOf } from './base/contract/worker-input.js';
export {
  OptionError,
  OverflowError,
  PoolClosedError,
  QueueFullError,
  RearguardError,
  SourceError,
  SpawnError,
  TaskError,
  TaskTimeoutError,
  TeardownError,
  WorkerLostError,
} from './base/errors/error-classes.js';
export type { Serializer } from './base/serialization/serializer.js';
export { drainOnSignals } from './pool/api/drain-on-signals.js';
export { mapAsync } from './pool/api/map-async.js';
export { openPool } from './pool/api/open-pool.js';
export type { Pool } from './pool/api/pool.js';
export { pullFrom } from './pool/api/pull-from.js';
export { sharedPool } from './pool/api/shared-pool.js';
export { solveWith } from './pool/api/solve-with.js';
export { workerPool } from './pool/api/worker-pool.js';
export type { WorkerPool } from './pool/api/worker-pool-observable.js';
export type { PausableObservable } from './pool/streams/pausable-observable.js';
export { fromDemand } from './scheduler/adapters/from-demand.js';
export { fromThread } from './scheduler/adapters/from-thread.js';
