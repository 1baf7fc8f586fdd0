// What a pool is made of. These types are separate so that its components need not import each other.

import type { Observable, SchedulerLike } from 'rxjs';
import type { Dispatcher } from '../dispatch/dispatcher.js';
import type { ObserverHub } from '../dispatch/observers.js';
import type { Ending } from '../operators/pausable-observable.js';
import type { TimeSlicer } from '../platform/types.js';
import type { Members } from '../quorum/quorum.js';
import type { SourceStartOptions } from '../scheduler/types.js';
import type { ActiveStreams } from '../streams/active-streams.js';
import type { CheckedWorker } from '../workers/check-worker.js';
import type { OpenLink } from '../workers/link.js';
import type { Supervisor } from '../workers/supervisor.js';
import type { Calls } from './calls.js';
import type { CheckedPoolOptions } from './check-options.js';

export interface PoolConfig {
  readonly worker: CheckedWorker;
  readonly options: CheckedPoolOptions;
  readonly clock: SchedulerLike;
  readonly links: OpenLink;
  /** The pool exists for a single run of `workerPool`. */
  readonly isOneOff: boolean;
}

/** What the components of a pool share. */
export interface PoolContext extends PoolConfig {
  readonly sourceOptions: SourceStartOptions;
  /** Undefined in Node, and for inline workers, whose time may be virtual. */
  readonly slicer: TimeSlicer | undefined;
  readonly observers: ObserverHub;
  readonly members: Members;
  /** Emits for each call of `changed`. That is at least once per batch, so subscribe only while waiting for something. */
  readonly changed$: Observable<void>;
  /** Reports that tasks, streams or workers may have changed. */
  changed(): void;
  /** Returns the error for new work, or undefined while the pool accepts it. */
  rejection(): Ending;
  /** Returns an error if the workers are known to lack this solver. */
  checkSolver(name: string | undefined): Ending;
}

/** The components of a pool. */
export interface Topology {
  readonly workers: Supervisor;
  readonly dispatcher: Dispatcher;
  readonly streams: ActiveStreams;
  readonly calls: Calls;
  /** Stops the workers when the work is done, and then completes. Subscribe once the pool accepts no new work. */
  readonly completion$: Observable<never>;
}

export type PoolParts = PoolContext & Topology;
