import { describeValue } from '../base/errors/describe-value.js';
import { OptionError } from '../base/errors/error-classes.js';
import type { Retry } from '../base/types/pool-options.js';
import type { Task } from '../base/types/task.js';
import { isDuration } from '../platform/option-rules.js';

/**
 * Returns the milliseconds until the next attempt of a task whose present attempt ended in `thrown`, or undefined if
 * there is none.
 * Attempts that ended with the loss of their worker do not count.
 *
 * @throws what `when` or `delay` throw, and an OptionError if `delay` returns no valid duration
 */
export function retryAfter<T>(rule: Retry<T> | undefined, task: Task, thrown: unknown): number | undefined {
  if (!rule || task.attempts + 1 - task.losses >= rule.attempts) return undefined;
  if (rule.when && !rule.when(thrown, task.value as T)) return undefined;
  const { delay = 0 } = rule;
  if (typeof delay === 'number') return delay;
  const ms = delay(task.attempts + 1, thrown);
  if (isDuration(ms)) return ms;
  throw new OptionError('retry.delay', ms, `retry.delay must return milliseconds from 0: got ${describeValue(ms)}`);
}
