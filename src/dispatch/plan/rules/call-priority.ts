import { FifoQueue } from '../../queue/fifo-queue.js';
import { goesBefore, PriorityQueue } from '../../queue/priority-queue.js';
import { markForRanking } from '../model/change-tracking.js';
import type { Feed, PlanState } from '../model/plan-state.js';

/** Lets priorities count in a feed, if it is one of calls. Until a call has a priority, their queues are the cheapest. */
export function rankCalls(state: PlanState, feed: Feed): void {
  if (feed.maxUnsettled > 0) return;
  state.rankedCalls = [...(state.rankedCalls ?? []), feed];
  const plain = feed.queue;
  if (!(plain instanceof FifoQueue)) return;
  const ranked = new PriorityQueue();
  ranked.isResting = plain.isResting;
  const { returned } = plain;
  const tasks = plain.clear();
  ranked.putBack(tasks.splice(0, returned));
  for (const task of tasks) ranked.push(task);
  feed.queue = ranked;
}

/**
 * The calls of one solver may be in several feeds. Returns the one that gets the turn of `feed`: the
 * one whose next call has another priority and ranks highest.
 */
export function mostUrgent(state: PlanState, feed: Feed): Feed {
  if (feed.maxUnsettled > 0) return feed;
  let best = feed;
  for (const other of state.rankedCalls ?? []) {
    const [head, rival] = [best.queue.peek(1), other.queue.peek(1)];
    if (!head || !rival || !other.isRanked || other.solver !== feed.solver) continue;
    if (rival.priority !== head.priority && goesBefore(rival, head)) best = other;
  }
  if (best !== feed) {
    // The turn is paid from the account that had it. Otherwise it would stay first, and no stream would get a turn.
    [best.chargedMs, feed.chargedMs] = [feed.chargedMs, best.chargedMs];
    markForRanking(state, feed);
    markForRanking(state, best);
  }
  return best;
}
