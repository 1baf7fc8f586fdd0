import type { Window } from '../../queue/windows/waiting-windows.js';
import type { WindowQueue } from '../../queue/windows/window-queue.js';
import { markFeedChanged } from '../model/change-tracking.js';
import type { Lane } from '../model/lanes.js';
import { type Feed, type PlanState, sourceDemand } from '../model/plan-state.js';
import { resultRoom } from '../model/result-room.js';
import type { WindowState } from '../model/window-state.js';
import { mostUrgent } from '../rules/call-priority.js';
import { nextFeed, updateRanking } from '../rules/fairness.js';
import { markFeeds } from '../rules/routing.js';

/** Number of full windows that may pile up while the queues are searched for more tasks of an overdue one. */
const MAX_FULL = 16;

/** In a pool with windows, every feed has such a queue. */
export const queueOf = ({ queue }: Feed): WindowQueue => queue as WindowQueue;

/**
 * Returns the room for results that new tasks may take. A slow consumer makes room one result at a time. If each place
 * were taken at once, every window would hold one task: the silly window syndrome of TCP (RFC 813).
 */
function usableRoom({ waiting }: WindowState, feed: Feed): number {
  const { ready, staged } = queueOf(feed);
  const room = resultRoom(feed);
  return room + staged.size >= Math.min(waiting.size, ready + staged.size, feed.resultCapacity / 2) ? room : 0;
}

const canStage = (windows: WindowState, feed: Feed): boolean =>
  feed.queue.ready > 0 && feed.queue.peek(usableRoom(windows, feed)) !== undefined;

/** Whether the feed has no more tasks for now: they lack room, or its scheduler has ended or is held back. */
const isSpent = ({ queue, sourceOpen, maxUnsettled, credits }: Feed): boolean =>
  queue.ready > 0 || !sourceOpen || (maxUnsettled > 0 && credits === 0);

/** Updates the ranks of the feeds that have changed, and which of them are stalled. */
export function reviewFeeds(state: PlanState): void {
  updateRanking(state, (feed) => canStage(state.windows as WindowState, feed));
  const { feeds } = state.changed;
  for (let at = 0; at < feeds.size; at++) {
    const feed = feeds.at(at);
    const windows = (feed.lane ?? state).windows as WindowState;
    if (queueOf(feed).staged.size > 0 && !feed.isRanked && isSpent(feed)) windows.stalled.add(feed.id);
    else windows.stalled.delete(feed.id);
  }
}

/**
 * Fills windows from the queues, and returns the one that should go next, if any. Call it only while a worker is free:
 * until then, tasks stay where priorities and the fair shares of feeds apply.
 */
export function nextWindow(state: PlanState, lane: Lane): Window | undefined {
  const windows = lane.windows as WindowState;
  const { waiting, stalled } = windows;
  while (wantsTasks(state, windows) && stageTasks(state, windows, lane));
  reviewFeeds(state);
  const { oldest } = waiting;
  const [full] = waiting.full;
  const overdue = oldest && oldest.dueAt <= state.now ? oldest : undefined;
  if (!full && isAskingSource(state)) return undefined;
  // Overdue windows and the last ones of a feed go before full ones, or a rare group would starve.
  if (overdue) return overdue;
  for (const id of stalled) {
    const feed = state.feeds.get(id) as Feed;
    if (!full || !feed.sourceOpen) return queueOf(feed).staged.values().next().value;
  }
  return full;
}

function wantsTasks({ now }: PlanState, { waiting: { full, oldest } }: WindowState): boolean {
  return !oldest || full.size === 0 || (full.size < MAX_FULL && oldest.dueAt <= now && !full.has(oldest));
}

/** Stages tasks of the feed whose turn it is. Returns false if no feed has any. */
function stageTasks(state: PlanState, windows: WindowState, lane: Lane): boolean {
  const next = nextFeed(state, (each) => canStage(windows, each), lane);
  if (!next) return false;
  const feed = mostUrgent(state, next, (each) => each.lane === next.lane);
  markFeedChanged(state, feed);
  feed.queue.take(windows.waiting.size, usableRoom(windows, feed));
  if (feed.routed) markFeeds(state, feed.routed.router.touched);
  return true;
}

/** Whether tasks may be about to arrive. Another plan follows at once, when the source was asked. */
function isAskingSource({ changed: { feeds } }: PlanState): boolean {
  for (let at = 0; at < feeds.size; at++) if (sourceDemand(feeds.at(at)) > 0) return true;
  return false;
}
