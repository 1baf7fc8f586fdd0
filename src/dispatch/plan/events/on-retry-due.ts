import { changeFeed } from '../model/change-tracking.js';
import { putBack } from '../model/keys-of-abandoned-tasks.js';
import type { OwnTask } from '../model/own-task.js';
import type { PlanState } from '../model/plan-state.js';

/**
 * Queues a task whose delay is over. If its previous attempt may still be running, the task waits until its key
 * is unlocked.
 */
export function retryDue(state: PlanState, task: OwnTask): void {
  const feed = changeFeed(state, task.feed);
  if (!feed?.waitingRetry.has(task)) return;
  const held = feed.lockedKeys.get(task);
  if (held) held.isDue = true;
  else if (feed.delayed?.delete(task)) {
    task.queuedAt = state.now;
    feed.queue.push(task);
    feed.waitingRetry.delete(task);
  } else putBack(feed, task);
}
