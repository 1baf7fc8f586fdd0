import type { StreamId } from '../../../base/contract/task.js';
import type { Feed, PlanState, WorkerLedger } from './plan-state.js';

/**
 * Returns a feed that is about to change and marks it; undefined if the feed is over. Unmarked feeds are not processed.
 */
export function changeFeed(state: PlanState, id: StreamId): Feed | undefined {
  const feed = state.feeds.get(id);
  if (feed) markFeedChanged(state, feed);
  return feed;
}

export function markFeedChanged(state: PlanState, feed: Feed): void {
  if (!feed.isChanged) {
    feed.isChanged = true;
    state.changed.feeds.push(feed);
  }
  markForRanking(state, feed);
}

/** Marks a feed whose rank must be updated. */
export function markForRanking({ unranked }: PlanState, feed: Feed): void {
  if (feed.needsRanking) return;
  feed.needsRanking = true;
  unranked.push(feed);
}

/**
 * Marks a worker that is about to change. If a feed is held back for this worker's answers, the feed is ranked again,
 * because it may not have to wait any longer.
 */
export function markWorkerChanged(state: PlanState, worker: WorkerLedger): void {
  if (!worker.isTouched) {
    worker.isTouched = true;
    state.changed.workers.push(worker);
  }
  if (state.heldBack.size === 0) return;
  const last = worker.openLeases.at(-1);
  const feed = typeof last === 'object' ? state.feeds.get(last.feed) : undefined;
  if (feed && state.heldBack.has(feed.id)) markForRanking(state, feed);
}

/** Clears the marks after all changes were processed. */
export function clearChanges({ changed }: PlanState): void {
  const { feeds, workers } = changed;
  for (const feed of feeds) feed.isChanged = false;
  for (const worker of workers) worker.isTouched = false;
  feeds.length = 0;
  workers.length = 0;
}
