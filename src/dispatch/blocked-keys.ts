// The keys of a stream whose next task has to wait although no task of theirs is in flight.

import type { Task } from '../task.js';
import { Heap } from '../utils/collections.js';
import type { TaskQueue } from './types.js';

/**
 * The next task of a `key` may have to wait for two reasons:
 * - The key _backs off_: a solver has thrown a `RetryAfterError`, whose delay is not over.
 * - The key is _locked_: a task of it was cancelled or has timed out, but its solver may still be running.
 */
export class BlockedKeys {
  private readonly lockedTasks = new Set<Task>();
  /** Tasks whose key stays locked because an abandoned attempt may still be running. */
  readonly locked: ReadonlySet<Task> = this.lockedTasks;
  /** For each key that backs off after a `RetryAfterError`, when that ends. */
  private readonly until = new Map<unknown, number>();
  private readonly ends = new Heap<{ readonly key: unknown; readonly at: number }>((a, b) => a.at < b.at);

  /** When the next backoff may end, if there is one. */
  get backoffEnd(): number | undefined {
    return this.ends.peek()?.at;
  }

  lock(task: Task): void {
    this.lockedTasks.add(task);
  }

  unlock(task: Task): boolean {
    return this.lockedTasks.delete(task);
  }

  /** Starts no task of a key before the time `at`. Returns false if the key was backing off already. */
  backOff(queue: TaskQueue, key: unknown, at: number): boolean {
    const before = this.until.get(key);
    this.until.set(key, Math.max(at, before ?? at));
    this.ends.push({ key, at });
    if (before === undefined) queue.setBackoff(key, true);
    return before === undefined;
  }

  /** Releases the tasks that have waited for a backoff or a per-key rate. */
  advance(queue: TaskQueue, now: number): void {
    const { until, ends } = this;
    queue.advance?.(now);
    for (let end = ends.peek(); end && end.at <= now; end = ends.peek()) {
      ends.pop();
      // A key has an entry in `ends` for each `RetryAfterError`. Only the one that ends last releases it.
      if (until.get(end.key) !== end.at) continue;
      until.delete(end.key);
      queue.setBackoff(end.key, false);
    }
  }
}
