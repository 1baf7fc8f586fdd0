import type { Task } from '../../../base/contract/task.js';
import { retryDue } from '../events/on-retry-due.js';
import { markFeedChanged } from '../model/change-tracking.js';
import type { Feed, PlanState, WorkerLedger } from '../model/plan-state.js';
import { failuresOn, isHeld } from '../model/worker-ledger.js';
import { batchFor } from './batch-size.js';

/** A retry waits for a better worker until that has finished nothing for this long, plus the time of two average tasks. */
const SHORT_WAIT_MS = 2_000;
/**
 * The limit for a task that has failed twice on a worker that is still failing. Slow tasks on the other workers must not
 * cost it a third attempt there. It is finite because those tasks may never end.
 */
const LONG_WAIT_MS = 300_000;
const WAIT_PER_FAILED_TASK_MS = 10_000;

const hasFailedTwice = (task: Task, worker: WorkerLedger): boolean => failuresOn(worker, task) >= 2;

/**
 * Returns how badly a worker suits the retry of a task; 0 is best. What counts most is whether the task has failed on
 * it; then, after two failures, whether the worker has not just succeeded; then whether the last failure was there.
 */
function rank(task: Task, worker: WorkerLedger): number {
  const { history = [] } = task;
  return (
    (failuresOn(worker, task) > 0 ? 4 : 0) +
    (history.length > 1 && !worker.isSound ? 2 : 0) +
    (history.at(-1)?.workerId === worker.id ? 1 : 0)
  );
}

/**
 * Limits the wait for a busy worker. A stream has to wait for its own tasks anyway. For unrelated work, the limit grows
 * with the evidence that `failing` is broken: if only one task fails there, the task itself is the likely cause.
 */
function maxWaitMs(feed: Feed, failing: WorkerLedger, busy: WorkerLedger): number {
  const isStream = feed.maxUnsettled > 0;
  if (isStream && busy.openLeases.some((task) => typeof task === 'object' && task.feed === feed.id))
    return LONG_WAIT_MS;
  return Math.min(LONG_WAIT_MS, failing.failedTasks * WAIT_PER_FAILED_TASK_MS);
}

/** Returns until when a task waits for a better worker than this one, at least; 0 if there is none. */
function waitsUntil(state: PlanState, task: Task, worker: WorkerLedger): number {
  const { now, concurrency, startingSince } = state;
  if (task.attempts === task.losses) return 0;
  // A suspect needs an idle worker, and one with several slots may never be idle.
  if (task.suspect && concurrency > 1) return 0;
  const own = rank(task, worker);
  if (own === 0) return 0;
  const feed = state.feeds.get(task.feed) as Feed;
  const { serviceMs = 0 } = feed;
  const hasFailedHere = failuresOn(worker, task) > 0;
  const mayBeBroken = !worker.isSound && hasFailedTwice(task, worker);
  const startWaitMs = mayBeBroken ? LONG_WAIT_MS : SHORT_WAIT_MS;
  let until = hasFailedHere && startingSince !== undefined ? startingSince + startWaitMs : 0;
  for (const other of state.workers.values()) {
    if (until > now) break;
    // A worker that is being recycled stands for its replacement, and a held one for a spare worker.
    if (other.accepting ? rank(task, other) >= own : !hasFailedHere) continue;
    const held = isHeld(other, concurrency);
    if (held && !hasFailedHere) continue;
    const waitsLonger = mayBeBroken && failuresOn(other, task) === 0 && (!held || state.canAddWorker);
    const limitMs = waitsLonger ? maxWaitMs(feed, worker, other) : SHORT_WAIT_MS;
    const isIdle = other.accepting && other.unanswered === 0 && !other.isBlocked;
    const activeAt = isIdle ? now : Math.max(other.busySince, other.lastFinishedAt);
    until = Math.max(until, activeAt + limitMs + 2 * serviceMs);
  }
  return until;
}

/**
 * Whether a task should not go to this worker now. A broken worker fails at once, so it is always free and would get
 * every attempt. Spark excludes executors for a task in the same way.
 */
export const avoids = (state: PlanState, task: Task, worker: WorkerLedger): boolean =>
  waitsUntil(state, task, worker) > state.now;

/** Returns the workers that could begin the task at once, the least loaded first. */
function freeWorkers({ workers, workersByLoad, concurrency }: PlanState, { suspect }: Task): WorkerLedger[] {
  const free: WorkerLedger[] = [];
  for (let at = 0; at < workersByLoad.size; at++) {
    const worker = workers.get(workersByLoad.at(at) as number) as WorkerLedger;
    // The ranking does not have the changes of this plan yet.
    if (worker.unanswered < (suspect ? 1 : concurrency) && worker.accepting && !worker.runsSuspect) free.push(worker);
  }
  return free;
}

/** Returns a free worker that the task does not avoid. */
export const takerOf = (state: PlanState, task: Task): WorkerLedger | undefined =>
  freeWorkers(state, task).find((worker) => !avoids(state, task, worker));

/** Lets a task that was taken from its queue wait for a better worker than this one. The tasks behind it go on. */
export function waitForOther(state: PlanState, task: Task, worker: WorkerLedger): void {
  const feed = state.feeds.get(task.feed) as Feed;
  // Only the first task of a line is checked, so tasks with different time limits need separate lines.
  const key = hasFailedTwice(task, worker) ? `${worker.id} ${feed.id}` : `${worker.id}`;
  const line = state.avoiding.get(key) ?? { worker: worker.id, tasks: new Set() };
  line.tasks.add(task);
  state.avoiding.set(key, line);
  feed.waitingRetry.add(task);
  markFeedChanged(state, feed);
}

/** Queues the retries that wait for another worker, as far as one is free or they have no reason to wait any more. */
export function releaseRetries(state: PlanState): void {
  for (const [key, { worker: id, tasks }] of state.avoiding) {
    const worker = state.workers.get(id);
    let room: number | undefined;
    for (const task of tasks) {
      const feed = state.feeds.get(task.feed);
      // It may have been cancelled.
      if (feed?.waitingRetry.has(task) && worker?.accepting && avoids(state, task, worker)) {
        const taker = room === undefined && takerOf(state, task);
        if (taker) room = Math.max(1, batchFor(state, feed, taker));
        if (!room) break;
        room--;
      }
      tasks.delete(task);
      retryDue(state, task);
    }
    if (tasks.size === 0) state.avoiding.delete(key);
  }
}

/** Returns when `releaseRetries` may have something to do. */
export function nextRetryRelease(state: PlanState): number {
  let dueAt = Number.POSITIVE_INFINITY;
  for (const { worker: id, tasks } of state.avoiding.values()) {
    const [task] = tasks as Set<Task> & [Task];
    if (!state.feeds.has(task.feed)) return state.now;
    for (const worker of [state.workers.get(id) as WorkerLedger, ...freeWorkers(state, task)])
      dueAt = Math.min(dueAt, waitsUntil(state, task, worker));
  }
  return Math.max(state.now, dueAt);
}

/** Whether a retry waits, and all workers on which it has not failed are held. */
export function hasBlockedRetry({ avoiding, workers, concurrency }: PlanState): boolean {
  return [...avoiding.values()].some(({ tasks }) => {
    const [task] = tasks as Set<Task> & [Task];
    return [...workers.values()].every((worker) => failuresOn(worker, task) > 0 || isHeld(worker, concurrency));
  });
}
