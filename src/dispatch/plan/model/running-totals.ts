import { type Feed, type PlanState, unsettled, type WorkerLedger } from './plan-state.js';
import { remainingByRate } from './rate-limiter.js';
import type { View } from './view.js';
import { failuresOn } from './worker-ledger.js';

/** Updates the totals for the feeds and workers that have changed. */
export function updateTotals(state: PlanState): void {
  updateWorkerTotals(state);
  const { feeds } = state.changed;
  for (const feed of feeds) countFeed(state, feed);
}

export function updateWorkerTotals(state: PlanState): void {
  const { workers } = state.changed;
  for (const worker of workers) countWorker(state, worker);
  state.totals.free = state.workersByLoad.below(state.concurrency);
}

function countFeed({ totals, feeds }: PlanState, feed: Feed): void {
  const isOpen = feeds.get(feed.id) === feed;
  const queued = isOpen ? feed.queue.size + (feed.delayed?.size ?? 0) : 0;
  const ready = isOpen ? feed.queue.ready : 0;
  const inFlight = isOpen ? feed.inFlight : 0;
  const isUnsettled = isOpen && (feed.sourceOpen || unsettled(feed) > 0);
  totals.queued += queued - feed.countedQueued;
  totals.ready += ready - feed.countedReady;
  totals.inFlight += inFlight - feed.countedInFlight;
  totals.unsettled += Number(isUnsettled) - Number(feed.isCounted);
  feed.countedQueued = queued;
  feed.countedReady = ready;
  feed.countedInFlight = inFlight;
  feed.isCounted = isUnsettled;
}

/** Updates the totals for one worker, except `free`. */
export function countWorker(state: PlanState, worker: WorkerLedger): void {
  const { totals, workersByLoad, overloadedWorkers, revokingWorkers } = state;
  const { id, accepting, runsSuspect, isTerminating } = worker;
  const exists = state.workers.get(id) === worker;
  const unanswered = exists ? worker.unanswered : 0;
  const abandoned = exists ? worker.abandoned.size : 0;
  // With one worker, tasks start in their order. New ones would overtake those that are on their way back.
  const keepsOrder = worker.pendingRevocations > 0 && state.workers.size === 1 && unanswered >= state.concurrency;
  const canTakeTasks = exists && accepting && !runsSuspect && !worker.isBlocked && !keepsOrder;
  if (exists && worker.pendingRevocations > 0) revokingWorkers.add(id);
  else if (revokingWorkers.size > 0) revokingWorkers.delete(id);
  if (unanswered > state.concurrency && !isTerminating) overloadedWorkers.set(id, -unanswered);
  else if (overloadedWorkers.size > 0) overloadedWorkers.delete(id);
  // Nearly always nothing else has changed since the last count.
  if (
    unanswered === worker.countedUnanswered &&
    abandoned === worker.countedAbandoned &&
    canTakeTasks === workersByLoad.has(id)
  )
    return;
  totals.unanswered += unanswered - worker.countedUnanswered;
  totals.abandoned += abandoned - worker.countedAbandoned;
  totals.busy += Number(unanswered > 0) - Number(worker.countedUnanswered > 0);
  worker.countedUnanswered = unanswered;
  worker.countedAbandoned = abandoned;
  if (canTakeTasks) workersByLoad.set(id, unanswered);
  else workersByLoad.delete(id);
}

/** True if any queue has a task to hand out, whether or not there is room for its results. */
export const anyQueued = ({ totals }: PlanState): boolean => totals.ready > 0;

/** Whether any worker could start a task at once. */
export const hasFreeSlot = ({ workersByLoad, concurrency }: PlanState): boolean =>
  workersByLoad.first !== undefined && workersByLoad.first.load < concurrency;

/** True if any worker still holds an abandoned lease. */
export const hasAbandoned = ({ totals }: View<Pick<PlanState, 'totals'>>): boolean => totals.abandoned > 0;

/** True if any worker holds a lease that is not answered. */
export const hasLeases = ({ totals }: View<Pick<PlanState, 'totals'>>): boolean => totals.unanswered > 0;

/** True if nothing is queued, in flight or waiting for a retry, and no source can deliver more. */
export const isQuiet = ({ totals }: View<Pick<PlanState, 'totals'>>): boolean => totals.unsettled === 0;

/**
 * Returns how many workers the current tasks could use. Queued tasks do not count while a pause or the rate limit holds
 * them back.
 */
export function wantedWorkers(state: PlanState): number {
  const { totals, paused, rateLimiter, concurrency, avoiding } = state;
  let waiting = totals.ready;
  // The worker that these retries avoid is of no use to them, so its slots count as taken.
  if (avoiding.size > 0) for (const { tasks } of avoiding.values()) waiting += tasks.size + concurrency;
  const ready = paused ? 0 : Math.min(waiting, remainingByRate(rateLimiter));
  const wanted = Math.ceil((ready + totals.inFlight + totals.abandoned) / concurrency);
  return wanted === 1 && isRetryingOnOnlyWorker(state) ? 2 : wanted;
}

/** Whether the only worker runs a task that has failed on it before. The next retry should find another worker. */
function isRetryingOnOnlyWorker({ workers }: PlanState): boolean {
  if (workers.size !== 1) return false;
  const worker = workers.values().next().value as WorkerLedger;
  return !worker.isSound && worker.openLeases.some((task) => typeof task === 'object' && failuresOn(worker, task) > 0);
}
