import type { Observable, SchedulerLike } from 'rxjs';
import type { PoolSerializer } from '../base/interop/threads-js-serializers.js';
import type { RunningLease } from '../base/protocol/shared-lease-state.js';
import type { Revoked } from '../base/protocol/task-claims.js';
import type { DownFrame } from '../base/protocol/worker-frames.js';
import type { CloneWarning } from '../base/serialization/clone-warning.js';
import type { Rate } from '../base/types/pool-options.js';
import type { Source } from '../base/types/source.js';
import type { StreamId, Task, TaskAttributes, WorkerId } from '../base/types/task.js';
import type { QueueKind } from '../base/types/task-queue.js';
import type { TransferList } from '../base/types/transfer-list.js';
import type { TaskSink } from '../results/result-sink.js';
import type { ObserverHub } from './observer-hub.js';

/** The options of a pool that concern the dispatcher. See `PoolOptions`. */
export interface DispatchOptions {
  readonly size: { readonly max: number };
  readonly concurrencyPerWorker: number;
  readonly maxConcurrency?: number | undefined;
  readonly queueCapacity: number | undefined;
  readonly rate: Rate | undefined;
  readonly gracePeriod: number | undefined;
  readonly stopTimeout: number;
  readonly recycle: { readonly maxTasks: number | undefined };
  readonly isolation: 'thread' | 'process' | undefined;
  readonly serializer: PoolSerializer | undefined;
  readonly cloneWarning?: CloneWarning | undefined;
}

export interface DispatcherConfig {
  readonly options: DispatchOptions;
  readonly clock: SchedulerLike;
  readonly workers: WorkerControl;
  readonly observers: ObserverHub;
  /** Called when the dispatcher has processed its inputs: tasks may have settled, and streams may have closed. */
  changed(): void;
}

/** What the dispatcher asks of the workers. */
export interface WorkerControl {
  /** Whether the workers have been told to stop. */
  readonly isStopping: boolean;
  /** Returns the serialized size in bytes. Throws, and sends nothing, if a value cannot be cloned. */
  send(worker: WorkerId, frame: DownFrame, transfer?: TransferList): number;
  /** Returns the revoked leases, or undefined if they will arrive in a `returned` frame. */
  revokeUnstarted(worker: WorkerId, count: number): Revoked | undefined;
  /** Returns the leases that are running, or undefined without shared memory. */
  running(worker: WorkerId): readonly RunningLease[] | undefined;
  terminateWorker(worker: WorkerId, reason: string): void;
  setWantedWorkers(count: number): void;
  /** Starts a worker beyond `size`, unless one is starting. Returns whether one is on its way. */
  addSpare(): boolean;
}

/** The settings of one stream of tasks. See `SolveOptions`. */
export interface StreamConfig {
  readonly id: StreamId;
  /** A stream pulls its tasks from a source. The tasks of `run()` calls are pushed. */
  readonly kind: 'stream' | 'calls';
  readonly solver: string | undefined;
  readonly queue: QueueKind;
  /** Lowers the pool's `queueCapacity` for this stream. */
  readonly queueCapacity?: number | undefined;
  /** The source drops values. Those in the pool cannot be dropped, so it takes no more than the workers can run. */
  readonly isLossy?: boolean | undefined;
  /** The sink keeps each task in memory until its result is consumed, as it does for `processResult` or `ordered`. */
  readonly retainsTasks?: boolean | undefined;
  /** Set if tasks are messages of a broker (`onOutcome` or `withPayload`): the number that are acknowledged at a time. */
  readonly ackConcurrency?: number | undefined;
  /** Number of results that may wait for the consumer while every slot still gets a task. */
  readonly maxWaitingResults: number;
  readonly maxResultBytes: number;
  readonly maxCrashes: number;
  readonly timeout: number | undefined;
  /** Whether a task may have more than one result. */
  readonly allowsStreaming: boolean;
}

/** Connects a stream to its source, its sink and the user's callbacks. */
export interface StreamHandlers extends TaskSink {
  /** Throws if a task may not have child tasks. It then fails without retries. */
  checkChildren?(parent: Task): void;
  readonly source: Source;
  /** Evaluates the per-task options, such as `key`. If it throws, the stream fails. */
  readonly attributes: ((values: readonly unknown[]) => readonly TaskAttributes[]) | undefined;
  /** Selects the part of a task to send to the worker. If it throws, the task fails. */
  readonly payload: ((value: unknown) => unknown) | undefined;
  /** A journal, `deadLetters` or `onOutcome` treats a failure as final, whereas a cancelled task may come again. */
  readonly keepsFailures?: boolean | undefined;
  /** Called for each task of the source. */
  readonly onQueued?: ((task: Task) => void) | undefined;
  /** Returns the delay before the next attempt, or undefined for none. If it throws, the stream fails. */
  retryAfter(task: Task, thrown: unknown): RetryDelay | undefined;
  /** Receives a progress report. If it throws, the stream fails. */
  readonly progress?: ((task: Task, value: unknown) => void) | undefined;
  /** The input has ended, and every task is settled. */
  over(counts: Readonly<TaskCounters>): void;
  /** The stream cannot continue. `unqueued` holds the values that did not become tasks for that reason. */
  fatal(error: unknown, unqueued?: readonly unknown[]): void;
}

/** The options of one `run()` call. See `TaskOptions`. */
export interface CallSettings {
  readonly attributes: TaskAttributes | undefined;
  readonly timeout: number | undefined;
  readonly maxCrashes: number | undefined;
  readonly transferList: TransferList | undefined;
  /** Whether `cancelCalls` may be called for this call. */
  readonly cancellable: boolean;
}

export type TaskCounters = Record<'pulled' | 'enqueued' | 'done' | 'failed' | 'cancelled' | 'retried', number>;

/** Milliseconds until the next attempt, or a notifier whose first value starts it. */
export type RetryDelay = number | Observable<unknown>;
