import type { TaskError, TaskTimeoutError, WorkerLostError } from '../errors/error-classes.js';

/** The fields that every `Outcome` has, whatever its status. */
export interface OutcomeBase<T> {
  readonly task: T;
  /**
   * Zero-based position of the task in its scheduler (the task source). A child task has the index of its parent. The
   * index is -1 if the task was dropped before it entered the queue.
   */
  readonly index: number;
  /** Number of attempts that have ended. An attempt that was cancelled while in flight is not counted. */
  readonly attempts: number;
  /** Id of the worker that ran the last attempt; `undefined` if the task was cancelled. */
  readonly workerId: number | undefined;
  /** Milliseconds from when the task was pulled until it was sent to its last worker; 0 if it was never sent. */
  readonly waitTime: number;
  /** Running time of the last attempt in milliseconds, measured in the worker; 0 if the task was cancelled. */
  readonly runTime: number;
}

/** The final outcome of a task. Check `status`, not `value`: any value is a valid result, including `undefined`. */
export type Outcome<T, R> =
  | (OutcomeBase<T> & { readonly status: 'done'; readonly value: R })
  | (OutcomeBase<T> & {
      readonly status: 'failed';
      readonly error: TaskError<T> | TaskTimeoutError<T> | WorkerLostError<T>;
    })
  | (OutcomeBase<T> & { readonly status: 'cancelled'; readonly reason: unknown });

/** One failed attempt of a task. */
export interface FailedAttempt {
  /** The attempt number, starting at 1. */
  readonly attempt: number;
  /** The error of this attempt: a `TaskError` or one of its subclasses, `TaskTimeoutError` and `WorkerLostError`. */
  readonly error: Error;
  readonly workerId: number;
  /** Running time in milliseconds. If the worker was lost, the time since the task was sent to it. */
  readonly runTime: number;
}

/** A task that failed permanently, with its error and the history of its attempts. */
export interface DeadLetter<T> {
  readonly task: T;
  /** Zero-based position of the task in its scheduler (the task source). A child task has the index of its parent. */
  readonly index: number;
  /** Error of the last attempt. */
  readonly error: Error;
  /** Number of times that the task was attempted. */
  readonly attempts: number;
  /** The failed attempts, oldest first. Only the last 100 are kept. */
  readonly history: readonly FailedAttempt[];
}
