import type { Rerun } from '../base/contract/pool-options.js';
import type { OpenSource } from '../base/contract/source.js';
import type { KeyAndPriority, Task } from '../base/contract/task.js';
import type { QueueKind } from '../base/contract/task-queue.js';
import type { PoolClosedError } from '../base/errors/error-classes.js';
import type { Outlet } from '../pipeline/outlet.js';
import type { EarlyEnd } from '../quorum/early-end.js';
import type { InContext, PullingConsumer, ResultSink, SinkEvents } from '../results/result-sink.js';
import type { KeptRun } from './streams/stream-journal.js';

/**
 * How a feed ended. `undefined`: every task has its outcome, and the consumer has received all of them. `isOrderly`:
 * the feed was told to end early, and nothing went wrong.
 */
export type Ending = { readonly error: unknown; readonly isOrderly?: true } | undefined;

/** One stream of tasks for a pool to work through. */
export interface FeedRequest {
  readonly open: OpenSource<unknown>;
  /** Present if the stream has a journal. */
  readonly kept?: KeptRun | undefined;
  /** Name of the solver, if the workers have named solvers. */
  readonly solver?: string | undefined;
  readonly queue: QueueKind;
  /** The async context of the consumer. The scheduler is called and released in it. If absent, any context will do. */
  readonly inContext?: InContext | undefined;
  /** Returns the `key` and `priority` of each task; undefined if neither option is set. May throw. */
  readonly marks: ((values: readonly unknown[]) => readonly KeyAndPriority[]) | undefined;
  /** The option `payload`. May throw. */
  readonly payload?: ((value: unknown) => unknown) | undefined;
  /** See `StreamConfig`. */
  readonly retainsTasks?: boolean | undefined;
  readonly ackConcurrency?: number | undefined;
  /** Where later stages pause the results. Absent if they are not emitted by an Observable. */
  readonly outlet?: Outlet | undefined;
  /** Present if the results are iterated over. */
  readonly reader?: PullingConsumer | undefined;
  readonly resultCapacity: number;
  readonly resultBytes?: number | undefined;
  /** Number of tasks that was announced for the scheduler. */
  readonly total?: number | undefined;
  readonly maxAttempts: number;
  readonly timeout: number | undefined;
  /** Receives what a task reports. May throw. */
  readonly progress?: ((value: unknown, task: unknown) => void) | undefined;
  /** If undefined, a task may have only one result. */
  readonly rerun?: Rerun | undefined;
  /**
   * Returns the milliseconds until the next attempt of a task whose present attempt ended in `thrown`, or undefined if
   * there is none. May throw.
   */
  retryAfter(task: Task, thrown: unknown): number | undefined;
  /** A journal, `deadLetters` or `onOutcome` takes a failure as final, while a cancelled task may come again. */
  readonly keepsFailures?: boolean | undefined;
  readonly reportsOutcomes?: boolean;
  /** The option `onDropped`. May throw. */
  readonly dropped?: ((tasks: readonly unknown[]) => void) | undefined;
  /** The option `onInterrupted`. May throw. */
  readonly onInterrupted?: ((reason: PoolClosedError) => void) | undefined;
  /** A graceful shutdown completes the stream instead of erroring it, so that downstream operators flush. */
  readonly completesEarly?: boolean | undefined;
  readonly signal: AbortSignal | undefined;
  /** The pool exists only for this feed: it shuts down once the scheduler has finished. */
  readonly isMission: boolean;
  sink(events: SinkEvents): ResultSink;
  /** Called once, when nothing more will reach the sink. */
  ended(ending: Ending): void;
}

/** Controls a feed that a pool is working through. */
export interface FeedHandle {
  /** Set by a consumer that leaves and takes what the scheduler throws while it is released. */
  onReleaseError?: ((error: unknown) => true) | undefined;
  /**
   * Takes no more tasks from the scheduler and finishes those that were taken. `early` says why, if the scheduler has
   * not ended.
   */
  drain(early?: EarlyEnd): void;
  /** Cancels all unsettled tasks. `ended` is then called with the reason as its error. */
  cancel(reason: unknown): void;
  /** Like `cancel`, for a consumer that has left: nothing more is delivered to it. */
  abandon(reason: unknown): void;
}
