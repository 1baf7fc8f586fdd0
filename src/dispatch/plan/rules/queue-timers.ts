import type { StreamId } from '../../../base/contract/task.js';
import { changeFeed } from '../model/change-tracking.js';
import { isFeedClosed, type PlanState } from '../model/plan-state.js';

/** Updates the queues that have changed or are due, so that tasks that waited for a per-key rate become ready. */
export function advanceQueues(state: PlanState): void {
  const { now, queueTimers } = state;
  state.sendTime = { at: now };
  while (queueTimers.least !== undefined && queueTimers.least <= now) {
    const id = queueTimers.first as StreamId;
    changeFeed(state, id);
    queueTimers.forget(id);
  }
  for (const { queue } of state.changed.feeds) queue.advance?.();
}

/** Records when the changed queues are due. Returns the earliest time of all queues. */
export function scheduleQueues(state: PlanState): number | undefined {
  const { queueTimers } = state;
  for (const feed of state.changed.feeds) {
    const { wakeAt } = feed.queue;
    if (wakeAt !== undefined && !isFeedClosed(state, feed)) queueTimers.set(feed.id, wakeAt);
    else if (queueTimers.size > 0) queueTimers.forget(feed.id);
  }
  return queueTimers.least;
}
