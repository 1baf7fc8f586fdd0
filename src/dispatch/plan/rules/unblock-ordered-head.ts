import type { Task } from '../../../base/contract/task.js';
import { activeOrder, isHead } from '../model/advance-ordered-head.js';
import type { Command } from '../model/events-and-commands.js';
import type { Feed, PlanState } from '../model/plan-state.js';
import { remainingByRate } from '../model/rate-limiter.js';
import { resultRoom } from '../model/result-room.js';
import { isHeld } from '../model/worker-ledger.js';
import { nextReadyTask } from './ready-tasks.js';
import { grantExtraCredit } from './result-credit.js';
import { revoke } from './work-stealing.js';

/**
 * Prevents a deadlock in ordered feeds with streaming results. Later tasks keep their workers while they wait for the
 * head, so a head that has to run again may find none.
 *
 * Like any queued task, the head then gets a spare worker: see `HeldWorkers`. If none can be started, the earliest
 * running task may exceed `resultCapacity`, so that it finishes and frees its worker.
 */
export function unblockOrderedHeads(state: PlanState, commands: Command[]): void {
  const { changed, emittingOrderedFeeds } = state;
  for (const feed of changed.feeds) {
    if (feed.emittingTasks.size > 0 && activeOrder(feed)) emittingOrderedFeeds.add(feed.id);
    else emittingOrderedFeeds.delete(feed.id);
  }
  if (emittingOrderedFeeds.size === 0) return;
  for (const id of emittingOrderedFeeds) {
    const feed = state.feeds.get(id) as Feed;
    const head = feed.order?.inFlight.get(feed.order.head);
    if (head) {
      if (!feed.emittingTasks.has(head)) requeueIfBlocked(state, head, commands);
    } else if (hasNoWorkerForHead(state, feed)) {
      const earliest = [...feed.emittingTasks].reduce((a, b) => (a.seq < b.seq ? a : b));
      grantExtraCredit(feed, earliest, commands);
    }
  }
}

/** Takes back a head that was sent to a worker behind tasks that now wait for credit. */
function requeueIfBlocked(state: PlanState, { several }: Task, commands: Command[]): void {
  const worker = several && state.workers.get(several.worker);
  if (!worker || worker.isTerminating || worker.pendingRevocations > 0) return;
  if (worker.nextLease !== worker.notRevocableBefore && isHeld(worker, state.concurrency))
    revoke(state, worker, worker.unanswered - state.concurrency, commands);
}

/** Whether the head is ready to start, all workers are held, and no other can be started. */
function hasNoWorkerForHead(state: PlanState, feed: Feed): boolean {
  if (state.canAddWorker || state.paused || remainingByRate(state.rateLimiter) === 0) return false;
  const next = nextReadyTask(feed, resultRoom(feed));
  if (!next || !isHead(feed, next)) return false;
  return [...state.workers.values()].every((worker) => isHeld(worker, state.concurrency));
}
