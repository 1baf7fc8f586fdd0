import type { FailedAttempt } from '../base/contract/outcome.js';
import type { Task, WorkerId } from '../base/contract/task.js';
import type { Outlet } from '../pipeline/outlet.js';

/** Receives the outcomes of one feed. */
export interface ResultSink {
  /** Whether the running time of each task is needed. */
  readonly timed: boolean;
  /**
   * Takes results. Returns how many of them the consumer has taken already. `times` is one number if only the mean is
   * known.
   */
  deliver(
    worker: WorkerId,
    tasks: readonly Task[],
    values: readonly unknown[],
    times: readonly number[] | number,
  ): number;
  /**
   * Called with what a worker gave for a task, before it counts. If it throws, the task fails with that, is not retried,
   * and has no child tasks. Present only if the sink cannot take every value. `isPart`: more results may follow.
   */
  check?:
    | ((task: Task, result: unknown, children: readonly unknown[] | undefined, isPart: boolean) => void)
    | undefined;
  /** Child tasks were queued. Called before the parent has its outcome. Present only if somebody wants to know. */
  enqueued?: ((parent: Task, tasks: readonly Task[]) => void) | undefined;
  /**
   * Takes results of a task that is not settled yet, in order. Returns how many of them the consumer has taken already.
   */
  parts(worker: WorkerId, task: Task, values: readonly unknown[]): number;
  /** A task is done that gave several results, or none. All of them were passed to `parts` before. */
  ended(task: Task): void;
  /** `taken` is called once the consumer has accepted the failure as the outcome of the task, if it does. */
  fail(task: Task, last: FailedAttempt, taken?: () => void): void;
  cancel(tasks: readonly Task[], reason: unknown): void;
  /** Every task has its outcome, and no more can come. */
  over(): void;
  /** Nothing more may reach the consumer, except, with `keepsEarlier`, results that wait for `processResult` now. */
  mute(keepsEarlier?: boolean, reason?: unknown): void;
  /** Takes values of the scheduler that never entered the queue. Present only with `onOutcome`. */
  drop?: ((values: readonly unknown[], reason: unknown) => void) | undefined;
  /** Ends the wait for `onOutcome`, which goes on after `mute`. */
  giveUp?: ((reason: unknown) => void) | undefined;
}

/** What a sink reports to the pool. */
export interface SinkEvents {
  /** The consumer took results after they were delivered. A negative count takes room away. */
  consumed(count: number): void;
  /** So many more outcomes without a result wait for the consumer, or fewer. As many tasks less are pulled. */
  waiting(count: number): void;
  /** The stream cannot go on. */
  fatal(error: unknown): void;
  /** The stream ends with this error, once the results that came before it are processed. */
  failed(error: unknown): void;
  /** `over` was called, and the consumer has taken everything. */
  drained(): void;
}

/** The receiving end of a stream, such as an RxJS subscriber. */
export interface Consumer<V> {
  readonly closed: boolean;
  next(value: V): void;
  /** Absent if the consumer cannot pause the stream. */
  readonly outlet?: Outlet | undefined;
  /**
   * Present if a value that is not taken goes to the next run. Called for a value that must wait, and returns what is to
   * be passed to `next` later.
   */
  keep?(value: V): V;
}

/** A consumer that takes results when it is ready for them, such as an iteration. */
export interface PullingConsumer {
  /** Receives the buffer from which results are taken. Called once, while the buffer is empty. */
  attach(buffer: ResultBuffer): void;
  /** One more result is in the buffer. */
  arrived(): void;
  /** Whether it has no use for a result, which then counts as taken. */
  skips?(value: unknown): boolean;
}

/** Results that wait to be taken. */
export interface ResultBuffer {
  readonly size: number;
  /** Its results are `Held`. Without this, some may be. */
  readonly holds?: boolean;
  /** Takes the result that has waited longest. The buffer must not be empty. */
  take(): unknown;
  /** Called each time the consumer asks for a result. */
  demand?(): void;
  /** Drops all results, because the consumer has left. */
  clear(): void;
}

/** Passes values to the consumer: the last step of a result. */
export interface ValueOutput {
  /** The consumer takes nothing any more. */
  readonly closed: boolean;
  /**
   * Gives a value to the consumer. Call it in the consumer's async context. Returns how many values the consumer has
   * taken with that; `consumed` reports those that it takes later.
   */
  emit(value: unknown): number;
}

/** Runs a callback in the async context of the consumer. */
export type InContext = (work: () => void) => void;
