import { describeValue } from '../base/errors/describe-value.js';

/** The longest time that a timer can wait. */
const MAX_DELAY_MS = 2 ** 31 - 1;

/**
 * Throw this in a solver to retry the task after `delay`, for example when a service responds with 429 and
 * `Retry-After`. It does not count as an attempt, and works without the `retry` option. It is modelled on BullMQ's
 * `RateLimitError`.
 *
 * ```marbles
 * a backs off for 6 frames, and b waits too
 *
 * scheduler  a---(b|)
 * worker 1   a=!--------a=b=----
 * pool$      -------------A-(B|)
 * ```
 *
 * During the delay, no task with the same `key` starts, and their order is preserved. If the task has no key, the delay
 * applies to its stream, or to all `run()` calls of its solver that have no key. Tasks queued in workers are recalled,
 * and running tasks continue. The delay applies to this pool only, and remains in effect if the task is cancelled.
 *
 * The task counts in `PoolStatus.waitingRetry`, and the channel `rearguard:task:retry` reports it. A task that cannot
 * run again, because its data was transferred, fails with this error as its `cause`.
 *
 * **Cancellation** A task may throw this any number of times, and `close()` waits for it. To set a limit, pass a
 * `signal` such as `AbortSignal.timeout(60_000)`, or close with `waiting: 'cancel'`.
 *
 * @example
 * {@includeCode ../../docs/snippets/recipes/fetch.worker.ts}
 */
export class RetryAfterError extends Error {
  override readonly name: string = 'RetryAfterError';
  /** Milliseconds until the task runs again. */
  readonly delay: number;
  /** Marks the error on its way to the pool, where its class is unknown. @internal */
  readonly isRetryAfter = true;

  /**
   * @param delay - milliseconds from 0, up to 2,147,483,647. The task waits at least 1 ms. `Retry-After` counts seconds, and
   * may be missing or a date.
   * @throws RangeError: `delay` is anything else, such as `NaN`. Unless the solver catches it, the attempt fails.
   */
  constructor(delay: number, options?: ErrorOptions) {
    if (!(typeof delay === 'number' && delay >= 0 && delay <= MAX_DELAY_MS)) {
      const expected = `a non-negative number of milliseconds, up to ${MAX_DELAY_MS}`;
      throw new RangeError(`RetryAfterError(delay): delay must be ${expected}: got ${describeValue(delay)}`, options);
    }
    super(`run again in ${delay} ms`, options);
    this.delay = delay;
  }
}
