import { from, noop, Observable, type ObservableInput, throwError } from 'rxjs';
import { captureContext } from '#platform';
import { describeValue } from '../base/errors/describe-value.js';
import { OptionError } from '../base/errors/error-classes.js';
import { isThenable } from '../base/interop/is-thenable.js';
import type { Retry } from '../base/types/pool-options.js';
import type { Task } from '../base/types/task.js';
import { isDuration, MAX_DELAY_MS } from '../platform/option-rules.js';
import type { RetryDelay } from './types.js';

/**
 * Returns what the next attempt of a task waits for after the current one has ended in `thrown`, or undefined if the
 * task is not retried. Attempts that ended with the loss of their worker do not count.
 *
 * @throws what `shouldRetry` throws, and an OptionError if `delay` returns an invalid value
 */
export function retryAfter<T>(rule: Retry<T> | undefined, task: Task, thrown: unknown): RetryDelay | undefined {
  if (!rule) return undefined;
  const { count = Infinity, delay = 0, resetOnSuccess, shouldRetry } = rule;
  const earlierRetries = resetOnSuccess ? (task.streamed?.earlierRetries ?? 0) : 0;
  const retryCount = task.attempts + 1 - task.losses - earlierRetries;
  if (retryCount > count || (shouldRetry && !shouldRetry(thrown, task.value as T))) return undefined;
  if (typeof delay === 'number') return delay;
  let returned: unknown;
  try {
    returned = delay(thrown, retryCount);
  } catch (error) {
    return throwError(() => error);
  }
  return isDuration(returned) ? returned : toNotifier(returned);
}

function toNotifier(input: unknown): Observable<unknown> {
  // RxJS would iterate over a string such as '1s', and so retry immediately.
  if (typeof input === 'string') throw invalidDelay(input);
  // A task that is cancelled before the subscription must not leave an unhandled rejection.
  if (isThenable(input)) Promise.resolve(input).catch(noop);
  const inContext = captureContext();
  try {
    const notifier$ = from(input as ObservableInput<unknown>);
    return new Observable((subscriber) => inContext(() => notifier$.subscribe(subscriber)));
  } catch {
    throw invalidDelay(input);
  }
}

const invalidDelay = (returned: unknown): OptionError =>
  new OptionError(
    'retry.delay',
    returned,
    `retry.delay must return an Observable, a promise, or milliseconds from 0 to ${MAX_DELAY_MS}: got ${describeValue(returned)}`,
  );
