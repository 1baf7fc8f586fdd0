import { markFeedChanged } from '../model/change-tracking.js';
import { type Feed, isFeedClosed, type PlanState } from '../model/plan-state.js';

/** Charge in ms for a task of a feed whose running time is not known yet. */
const UNKNOWN_MS = 1;
/**
 * Minimum charge for a task in ms, for its message round trip. If tasks could be free, one feed could take all workers.
 */
const MIN_CHARGE_MS = 0.01;

/**
 * Returns the feed whose turn it is, of those that have tasks to hand out.
 *
 * Feeds share the workers by time. Each feed is charged for the worker time it is given: by estimate when tasks are
 * handed out, corrected when they are answered. The feed with the lowest charge is next. On a tie, it is the one that
 * was served longest ago.
 */
export function nextFeed(state: PlanState, isReady: (feed: Feed) => boolean): Feed | undefined {
  updateRanking(state, isReady);
  const { first } = state.feedRanking;
  return first === undefined ? undefined : state.feeds.get(first);
}

/** Updates the ranks of the feeds that have changed. All others keep their place. */
export function updateRanking(state: PlanState, isReady: (feed: Feed) => boolean): void {
  const { unranked } = state;
  if (unranked.length === 0) return;
  let first: Feed | undefined;
  let others: Feed[] | undefined;
  for (const feed of unranked) {
    feed.needsRanking = false;
    if (isFeedClosed(state, feed)) continue;
    const ready = isReady(feed);
    if (!ready || feed.isRanked) setRank(state, feed, ready);
    else if (!first) first = feed;
    else if (others) others.push(feed);
    else others = [first, feed];
  }
  unranked.length = 0;
  if (others) {
    others.sort((a, b) => a.lastServedTurn - b.lastServedTurn || a.id - b.id);
    for (const feed of others) enterRanking(state, feed);
  } else if (first) enterRanking(state, first);
}

function enterRanking(state: PlanState, feed: Feed): void {
  levelAccount(state, feed);
  setRank(state, feed, true);
}

function setRank(state: PlanState, feed: Feed, ready: boolean): void {
  const { feedRanking, accountRanking } = state;
  const { id, chargedMs, estimatedInFlightMs, lastServedTurn } = feed;
  feed.isRanked = ready;
  // Leave out the estimate for tasks in flight, because they may turn out to take less.
  if (ready) accountRanking.set(id, chargedMs - estimatedInFlightMs);
  else accountRanking.delete(id);
  if (ready && !feed.isCoalescing) feedRanking.set(id, chargedMs, lastServedTurn);
  else feedRanking.delete(id);
}

/** Removes a feed that is over from all rankings. */
export function removeFromRanking(state: PlanState, { id }: Feed): void {
  const { feedRanking, accountRanking } = state;
  feedRanking.forget(id);
  accountRanking.forget(id);
  state.heldBack.forget(id);
}

/**
 * Adjusts the charge of a feed that enters the ranking.
 *
 * A feed that returns starts level with the lowest charge. Time that it did not use is not saved up, and of any excess
 * only one batch is kept.
 *
 * A new feed starts there too, unless other new feeds have just been served. New feeds share one account. Otherwise
 * many short feeds, one after the other, could keep a long one from ever being next.
 */
function levelAccount(state: PlanState, feed: Feed): void {
  const { least } = state.accountRanking;
  if (least === undefined) feed.chargedMs = Math.max(feed.chargedMs, state.newFeedsChargedMs);
  else if (feed.isNew) feed.chargedMs = Math.max(least, state.newFeedsChargedMs);
  else {
    const batchMs = estimatedTaskMs(feed) * (state.batch === 'auto' ? feed.batch : state.batch);
    feed.chargedMs = Math.min(Math.max(feed.chargedMs, least), least + batchMs);
  }
}

/** Charges a feed by estimate for tasks that are handed to a worker, and ends its turn. */
export function chargeEstimate(state: PlanState, feed: Feed, count: number): void {
  const ms = estimatedTaskMs(feed) * count;
  if (feed.isNew) {
    state.newFeedsChargedMs = Math.max(state.newFeedsChargedMs, feed.chargedMs) + ms;
    feed.unmeasuredInFlight += count;
  }
  feed.inFlight += count;
  feed.chargedMs += ms;
  feed.estimatedInFlightMs += ms;
  feed.lastServedTurn = ++state.turns;
  markFeedChanged(state, feed);
}

/**
 * Corrects the charge for tasks that a worker no longer holds. `ranMs` is their total running time; if undefined, it is
 * unknown and the estimate stands.
 */
export function settleCharge(state: PlanState, feed: Feed, count: number, ranMs: number | undefined): void {
  // The estimate is not recorded for each task, so take an equal share. The total comes out right.
  const estimated =
    count === feed.inFlight ? feed.estimatedInFlightMs : (feed.estimatedInFlightMs * count) / feed.inFlight;
  const correction = ranMs === undefined ? 0 : Math.max(ranMs, MIN_CHARGE_MS * count) - estimated;
  const unmeasured = Math.min(feed.unmeasuredInFlight, count);
  if (unmeasured > 0) state.newFeedsChargedMs += (correction * unmeasured) / count;
  feed.unmeasuredInFlight -= unmeasured;
  feed.isNew = false;
  feed.inFlight -= count;
  feed.estimatedInFlightMs -= estimated;
  feed.chargedMs += correction;
  // A new set costs less than `clear`, which calls the runtime.
  if (feed.inFlight === 0) feed.workersUsed = new Set();
}

const estimatedTaskMs = ({ serviceMs = UNKNOWN_MS }: Feed): number => Math.max(MIN_CHARGE_MS, serviceMs);
