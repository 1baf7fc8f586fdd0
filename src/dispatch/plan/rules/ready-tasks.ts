import type { Task } from '../../../base/contract/task.js';
import { activeOrder, isHead } from '../model/advance-ordered-head.js';
import { type Feed, isFeedClosed, type PlanState } from '../model/plan-state.js';
import { isFullByBytes } from '../model/result-bytes.js';
import { resultRoom, resultRoomBehindHead } from '../model/result-room.js';
import { anyQueued } from '../model/running-totals.js';

/**
 * Returns the task whose turn it is, if there is room for its results. A task that was put back has kept its room,
 * unless it may have used it.
 */
export function nextReadyTask(feed: Feed, room: number): Task | undefined {
  if (feed.queue.ready === 0 || (feed.isMultiResult && room === 0)) return undefined;
  // Tasks that were put back have kept their room by count, but not by bytes.
  if (!feed.isMultiResult && isFullByBytes(feed) && !waitsForHead(feed)) return undefined;
  const first = feed.queue.peek(room);
  if (!first || isHead(feed, first)) return first;
  // Spare workers are for the other streams.
  if (feed.hasHeldPool && feed.inFlight >= (feed.slots ?? Infinity)) return undefined;
  if (!activeOrder(feed)) return first;
  const others = resultRoomBehindHead(feed);
  return others === 0 ? undefined : feed.queue.peek(others);
}

/** Whether all results of an ordered feed may be waiting for a task that is in the queue. */
const waitsForHead = ({ order, inFlight }: Feed): boolean => order?.released === 0 && inFlight === 0;

/**
 * Returns how many tasks could be handed out. Tasks that were put back have kept their room, unless they may have used
 * it.
 */
export function readyCount(feed: Feed): number {
  const { queue, isMultiResult } = feed;
  return Math.min(queue.ready, resultRoom(feed) + (isMultiResult ? 0 : queue.returned));
}

/** Whether the feed has a task that could be handed out. */
export const hasReadyTask = (feed: Feed): boolean => nextReadyTask(feed, resultRoom(feed)) !== undefined;

/**
 * Whether a feed has a task that could be handed out. The ranking does not reflect the latest changes, so feeds that
 * have changed since are checked one by one.
 */
export function hasReadyFeed(state: PlanState): boolean {
  if (!anyQueued(state)) return false;
  let unchanged = state.accountRanking.size;
  for (const feed of state.unranked) {
    if (isFeedClosed(state, feed)) continue;
    if (hasReadyTask(feed)) return true;
    if (feed.isRanked) unchanged--;
  }
  return unchanged > 0;
}
