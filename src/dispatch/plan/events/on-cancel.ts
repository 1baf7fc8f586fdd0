import type { LeaseId, Task } from '../../../base/contract/task.js';
import { advanceHead } from '../model/advance-ordered-head.js';
import { changeFeed, markWorkerChanged } from '../model/change-tracking.js';
import type { Command, PlanEvent } from '../model/events-and-commands.js';
import { lockKeys, settleKeys } from '../model/keys-of-abandoned-tasks.js';
import { abandonLeases, leasesOfFeed, taskOf } from '../model/leases.js';
import { type Feed, forgetMoving, type PlanState, type WorkerLedger } from '../model/plan-state.js';
import { releaseResultCredit } from '../model/result-room.js';
import { settleCharge } from '../rules/fairness.js';

/** Ends a feed immediately: closes its source and cancels every task that has no outcome, including those in flight. */
export function cancelFeed(state: PlanState, event: PlanEvent & { type: 'feed-cancelled' }, commands: Command[]): void {
  const { feed: id, reason } = event;
  const feed = changeFeed(state, id);
  if (!feed) return;
  if (feed.sourceOpen) commands.push({ type: 'close-source', feed: id });
  feed.sourceOpen = false;
  feed.credits = 0;
  let tasks = [...feed.queue.clear(), ...feed.waitingRetry];
  for (const worker of feed.workersUsed) {
    const ledger = state.workers.get(worker);
    if (ledger) tasks = tasks.concat(abortLeases(state, ledger, leasesOfFeed(ledger, id), event, commands));
  }
  for (const task of feed.waitingRetry) commands.push({ type: 'forget-retry', task });
  feed.waitingRetry.clear();
  for (const task of feed.emittingTasks) releaseResultCredit(feed, task);
  if (feed.inFlight > 0) settleCharge(state, feed, feed.inFlight, undefined);
  feed.outstandingResultCredit = 0;
  feed.order?.inFlight.clear();
  settleCancelled(feed, tasks, reason, commands);
}

/**
 * Cancels tasks and their descendants, whether they wait or are in flight. Tasks that have their outcome are not
 * affected.
 */
export function cancelTasks(
  state: PlanState,
  event: PlanEvent & { type: 'tasks-cancelled' },
  commands: Command[],
): void {
  const { feed: id, indices, reason } = event;
  const feed = changeFeed(state, id);
  if (!feed) return;
  const tasks: Task[] = [];
  const leasesByWorker = new Map<WorkerLedger, LeaseId[]>();
  const cancel = (task: Task): void => {
    const worker = workerOf(state, task);
    if (worker) {
      const leases = leasesByWorker.get(worker);
      if (leases) leases.push(task.lease);
      else leasesByWorker.set(worker, [task.lease]);
      return;
    }
    if (feed.waitingRetry.size > 0 && feed.waitingRetry.delete(task)) commands.push({ type: 'forget-retry', task });
    else if (!feed.queue.remove(task)) return;
    tasks.push(task);
  };
  for (const index of indices) feed.families.takeEach(index, cancel);
  for (const [worker, leases] of leasesByWorker) {
    const aborted = abortLeases(state, worker, leases, event, commands);
    settleCharge(state, feed, aborted.length, undefined);
    for (const task of aborted) {
      releaseResultCredit(feed, task);
      tasks.push(task);
    }
  }
  recordCancelled(feed, tasks, reason, commands);
}

/** Returns the worker that holds the task, if there is one. */
function workerOf(state: PlanState, task: Task): WorkerLedger | undefined {
  if (task.worker < 0) return undefined;
  const worker = state.workers.get(task.worker);
  return taskOf(worker, task.lease) === task ? worker : undefined;
}

/** Abandons leases and tells their worker to give them up within `stopTimeout`. Returns the tasks. */
function abortLeases(
  state: PlanState,
  worker: WorkerLedger,
  candidates: readonly LeaseId[],
  { reason, at }: { readonly reason: unknown; readonly at: number },
  commands: Command[],
): Task[] {
  markWorkerChanged(state, worker);
  const abandoned = abandonLeases(worker, candidates, { at, graceMs: state.stopTimeout });
  const { leases, tasks } = abandoned;
  lockKeys(state, worker, abandoned);
  if (leases.length > 0) commands.push({ type: 'abort', worker: worker.id, leases, reason });
  return tasks;
}

/** Settles tasks as cancelled and removes them from their families. */
export function settleCancelled(feed: Feed, tasks: Task[], reason: unknown, commands: Command[]): void {
  if (feed.families.size > 0) for (const task of tasks) feed.families.delete(task);
  recordCancelled(feed, tasks, reason, commands);
}

function recordCancelled(feed: Feed, tasks: Task[], reason: unknown, commands: Command[]): void {
  feed.cancelled += tasks.length;
  if (feed.movingTasks) for (const task of tasks) forgetMoving(feed, task);
  if (feed.delayed) for (const task of tasks) feed.delayed.delete(task);
  advanceHead(feed, tasks);
  settleKeys(feed, tasks);
  if (tasks.length > 0) commands.push({ type: 'cancel', feed: feed.id, tasks, reason });
}
