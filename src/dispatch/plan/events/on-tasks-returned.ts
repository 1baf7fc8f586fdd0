import { changeFeed, markWorkerChanged } from '../model/change-tracking.js';
import type { PlanEvent } from '../model/events-and-commands.js';
import { refundTasks, settleLeases } from '../model/leases.js';
import type { PlanState } from '../model/plan-state.js';
import { releaseResultCredit } from '../model/result-room.js';
import { settleCharge } from '../rules/fairness.js';

/** Puts tasks that a worker had not started back at the head of the queue. This does not count as an attempt. */
export function onTasksReturned(
  state: PlanState,
  { worker: id, leases, isUnnoticed, isPart }: PlanEvent & { type: 'taken-back' },
): void {
  const worker = state.workers.get(id);
  if (!worker) return;
  markWorkerChanged(state, worker);
  // If fewer tasks came back than requested, no more can be taken back until the worker gets new ones.
  if (leases.length >= worker.pendingRevocations) worker.notRevocableBefore = worker.firstOpenLease;
  // An only worker gets nothing new until the rest is back, or that would overtake it.
  const awaitsRest = isPart && state.workers.size === 1;
  worker.pendingRevocations = awaitsRest ? Math.max(0, worker.pendingRevocations - leases.length) : 0;
  refundTasks(worker, leases.length);
  worker.busyUntil -= leases.length * worker.lastTaskMs;
  for (const task of settleLeases(worker, leases, leases.length)) {
    const feed = task && changeFeed(state, task.feed);
    if (!feed) continue;
    settleCharge(state, feed, 1, 0);
    releaseResultCredit(feed, task);
    feed.queue.putBack([task]);
  }
  worker.isBlocked =
    isUnnoticed === true && (worker.isBlocked || (leases.length > 0 && worker.unanswered < state.concurrency));
  if (worker.unanswered === 0) worker.runsSuspect = false;
}
