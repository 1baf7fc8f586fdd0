/**
 * The API for the main thread: pools, schedulers and errors.
 *
 * @module rearguard
 * @group Reference
 */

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
export type { DeadLetter, FailedAttempt, Outcome } from './base/types/outcome.js';
export type {
  CreatePoolOptions,
  PoolOptions,
  SolveOptions,
  TaskOptions,
  WorkerPoolOptions,
} from './base/types/pool-options.js';
export type { Phase, PoolStatus, WorkerStatus } from './base/types/pool-status.js';
export type { MemberState, Quorum } from './base/types/quorum.js';
export type { DemandScheduler, Scheduler } from './base/types/scheduler.js';
export type { ThreadScheduler } from './base/types/thread-scheduler.js';
export type { WorkerOf, WorkerSource } from './base/types/worker-source.js';
export { createPool } from './pool/api/create-pool.js';
export { drainOnSignals } from './pool/api/drain-on-signals.js';
export { mapAsync } from './pool/api/map-async.js';
export type { Pool } from './pool/api/pool.js';
export type { PoolObservable } from './pool/api/pool-observable.js';
export { pullFrom } from './pool/api/pull-from.js';
export { sharedPool } from './pool/api/shared-pool.js';
export { solveWith } from './pool/api/solve-with.js';
export { workerPool } from './pool/api/worker-pool.js';
export type { PausableObservable } from './pool/streams/pausable-observable.js';
export { fromDemand } from './scheduler/adapters/from-demand.js';
export { fromThread } from './scheduler/adapters/from-thread.js';
