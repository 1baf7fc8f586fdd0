import type { StreamId } from '../../../base/contract/task.js';
import { markForRanking } from '../model/change-tracking.js';
import {
  type Feed,
  isFeedClosed,
  type PlanState,
  sourceDemand,
  TARGET_MS,
  type WorkerLedger,
} from '../model/plan-state.js';
import { minTasksPerMessage } from '../model/task-cost.js';
import { minBatch } from './batch-size.js';
import { readyCount } from './ready-tasks.js';

/**
 * Time in ms, for each busy worker, that a small batch may wait for more tasks or behind a late worker. It grows with
 * the number of busy workers because there may be fewer processors, and each worker must get its turn first.
 */
const HOLD_BACK_MS = 2;

/** Returns how many ms a batch that is not worth a message may be held back. */
export const coalesceDelay = ({ totals }: PlanState): number => HOLD_BACK_MS * totals.busy;

/**
 * Holds back batches that are too small for a message while more tasks are about to arrive. Either the source is about
 * to be asked, or it keeps up with the workers and waits only for answers, some of which are due. Otherwise a stream of
 * tiny tasks would break up into ever smaller batches for ever more workers.
 *
 * Checks the feeds that have changed and those whose answers are late. Returns when to check again, because more
 * answers may turn out to be late.
 */
export function coalesceSmallBatches(state: PlanState): number | undefined {
  const { heldBack, unranked, now } = state;
  const lateAfter = coalesceDelay(state);
  while (heldBack.least !== undefined && heldBack.least + lateAfter <= now) {
    const late = state.feeds.get(heldBack.first as StreamId) as Feed;
    heldBack.delete(late.id);
    markForRanking(state, late);
  }
  for (const feed of unranked) {
    // Calls have no source that could be waited for.
    if (feed.maxUnsettled > 0 && !isFeedClosed(state, feed)) updateCoalescing(state, feed, lateAfter);
  }
  return heldBack.least === undefined ? undefined : heldBack.least + lateAfter;
}

function updateCoalescing(state: PlanState, feed: Feed, lateAfter: number): void {
  const waiting = readyCount(feed);
  const minimum = waiting < minTasksPerMessage(feed.serviceMs) ? minBatch(state, feed) : 0;
  const isTooSmall = waiting > 0 && waiting < minimum;
  const isRequesting = isTooSmall && (feed.pendingPulls > 0 || sourceDemand(feed) > 0);
  const canWait = isTooSmall && !isRequesting && isSourceExhausted(feed) && feed.inFlight >= minimum;
  const busyUntil = canWait ? lastAnswerDueAt(state, feed, lateAfter) : undefined;
  feed.isCoalescing = isRequesting || busyUntil !== undefined;
  if (busyUntil === undefined) state.heldBack.delete(feed.id);
  else state.heldBack.set(feed.id, busyUntil);
}

/** True if the source has delivered all that was requested and will be asked for more after each answer. */
const isSourceExhausted = (feed: Feed): boolean =>
  feed.sourceOpen && !feed.draining && feed.credits === 0 && feed.maxUnsettled > 0;

/** Returns when the last of the feed's answers that are due soon should arrive; undefined if none is. */
function lastAnswerDueAt(state: PlanState, feed: Feed, lateAfter: number): number | undefined {
  let last: number | undefined;
  for (const id of feed.workersUsed) {
    const worker = state.workers.get(id);
    if (!worker || worker.unanswered === 0 || !lastTaskIsOf(worker, feed)) continue;
    const { busyUntil } = worker;
    if (busyUntil - state.now > 2 * TARGET_MS || busyUntil + lateAfter <= state.now) continue;
    last = Math.max(last ?? 0, busyUntil);
  }
  return last;
}

/** True if the last task given to the worker belongs to the feed. */
function lastTaskIsOf({ openLeases }: WorkerLedger, feed: Feed): boolean {
  const last = openLeases.at(-1);
  return typeof last === 'object' && last.feed === feed.id;
}
