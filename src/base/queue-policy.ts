/** A task in the queue, as a {@link QueuePolicy} sees it. It is the same object each time. */
export interface QueuedTask<T = unknown> {
  /** The task as it was given. */
  readonly value: T;
  /** Number of its attempts that have failed. */
  readonly attempts: number;
}

/** What a {@link QueuePolicy} may do during `review`. */
export interface QueueControl<T = unknown> {
  /** The time in milliseconds, by the clock of the pool. Only differences matter. */
  readonly now: number;
  /**
   * Takes a task out of the queue and fails it with a `TaskError` that has this `cause`. This counts as its last attempt.
   *
   * **Backpressure** While the consumer of its stream is `resultCapacity` outcomes behind, the task stays. `review` is
   * called again when the consumer has caught up.
   *
   * @returns whether the task has failed.
   */
  fail(task: QueuedTask<T>, cause: unknown): boolean;
}

/**
 * A rule of your own for the tasks that wait in a pool; see the option `policies`.
 *
 * Its methods run on the main thread while the pool decides, so keep them short. If one throws, the pool fails with that
 * error. A task is handed out only when a worker can start it, so tiny tasks become slower.
 *
 * @example
 * {@includeCode ../../examples/policies/max-wait.ts}
 */
export interface QueuePolicy<T = unknown> {
  /** A task has entered the queue: it is new, its retry is due, or a worker has given it back. */
  queued?(task: QueuedTask<T>, now: number): void;
  /** A task has left the queue: for a worker or a window, or because it has its outcome. */
  left?(task: QueuedTask<T>): void;
  /**
   * Called while tasks wait, before they are handed out: whenever a task has come or got its outcome, and when it is due.
   *
   * @returns the time of the next call at the latest, if the policy needs one. It counts only if it is after `now` and a
   * task waits.
   */
  review?(queue: QueueControl<T>): number | undefined;
}
