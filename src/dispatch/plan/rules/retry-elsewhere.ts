import type { Task } from '../../../base/contract/task.js';
import { retryDue } from '../events/on-retry-due.js';
import { isHead } from '../model/advance-ordered-head.js';
import { markFeedChanged } from '../model/change-tracking.js';
import type { Command } from '../model/events-and-commands.js';
import { serves } from '../model/lanes.js';
import type { Feed, PlanState, WorkerLedger } from '../model/plan-state.js';
import { SICK_STREAK } from '../model/worker-ledger.js';
import { batchFor } from './batch-size.js';

/** A retry waits for a better worker until that has been silent for this time in ms, plus that of two usual tasks. */
export const RETRY_WAIT_MS = 2_000;

/**
 * Returns how badly a worker suits the retry of a task; 0 is best. The worst is a host on which it has failed, then such a
 * worker, then, after two failures, one that has not just succeeded, then the one of its last failure.
 */
function rank(task: Task, { id, host, isSound }: WorkerLedger): number {
  const history = task.history ?? [];
  let rank = history.length > 1 && !isSound ? 2 : 0;
  for (const each of history)
    rank |= (host !== undefined && each.host === host ? 8 : 0) | (each.workerId === id ? 4 : 0);
  return history.at(-1)?.workerId === id ? rank + 1 : rank;
}

/** Returns until when a task waits for a better worker than this one, at least; 0 if there is none. */
function waitsUntil(state: PlanState, task: Task, worker: WorkerLedger): number {
  if (task.attempts === task.losses) return 0;
  // A suspect needs an idle worker, and one with several slots may never be idle.
  if (task.suspect && state.concurrency > 1) return 0;
  const own = rank(task, worker);
  if (own === 0) return 0;
  const { now, expectsWorkersUntil } = state;
  const { lane, serviceMs = 0 } = state.feeds.get(task.feed) as Feed;
  const maxWaitMs = RETRY_WAIT_MS + 2 * serviceMs;
  const since = worker.isSound ? 0 : worker.failingSince;
  let until =
    own >= 4 && expectsWorkersUntil > now ? Math.min(expectsWorkersUntil, worker.failingSince + maxWaitMs) : 0;
  for (const other of state.workers.values()) {
    if (until > now) break;
    if (!other.accepting || !serves(other, lane) || rank(task, other) >= own) continue;
    const activeAt = other.unanswered === 0 && !other.isBlocked ? now : Math.max(other.busySince, other.lastAnswerAt);
    until = Math.max(until, Math.max(activeAt, since) + maxWaitMs);
  }
  return until;
}

/**
 * Whether a task should not go to this worker now. A sick worker fails at once, so it is always free, and would get every
 * attempt. Spark excludes executors and nodes for a task in the same way.
 */
export function avoids(state: PlanState, task: Task, worker: WorkerLedger): boolean {
  const until = waitsUntil(state, task, worker);
  return until > state.now || (until > 0 && worker.failures >= SICK_STREAK);
}

/** Returns the workers that could begin the task at once, the least loaded first. */
function freeWorkers(state: PlanState, { feed, suspect }: Task): WorkerLedger[] {
  const { workers, workersByLoad, concurrency } = state;
  const free: WorkerLedger[] = [];
  for (let at = 0; at < workersByLoad.size; at++) {
    const worker = workers.get(workersByLoad.at(at) as number) as WorkerLedger;
    // The ranking does not have the changes of this plan yet.
    const hasRoom = worker.unanswered < (suspect ? 1 : concurrency) && worker.accepting && !worker.runsSuspect;
    if (hasRoom && serves(worker, state.feeds.get(feed)?.lane)) free.push(worker);
  }
  return free;
}

/** Returns a free worker that the task does not avoid. */
export const takerOf = (state: PlanState, task: Task): WorkerLedger | undefined =>
  freeWorkers(state, task).find((worker) => !avoids(state, task, worker));

/** Lets a task that was taken from its queue wait for a better worker than this one. The tasks behind it go on. */
export function waitForOther(state: PlanState, task: Task, { id }: WorkerLedger): void {
  const feed = state.feeds.get(task.feed) as Feed;
  const key = `${id} ${feed.lane?.label}`;
  const line = state.avoiding.get(key) ?? { worker: id, tasks: new Set() };
  line.tasks.add(task);
  state.avoiding.set(key, line);
  feed.waitingRetry.add(task);
  markFeedChanged(state, feed);
}

/** Returns the head of an ordered feed, if it waits for a better worker. */
export function waitingHead({ avoiding }: PlanState, feed: Feed): Task | undefined {
  if (avoiding.size === 0) return undefined;
  for (const task of feed.waitingRetry)
    if (isHead(feed, task)) return [...avoiding.values()].some(({ tasks }) => tasks.has(task)) ? task : undefined;
  return undefined;
}

/** Queues the retries that wait for another worker, as far as one is free or they have no reason to wait any more. */
export function releaseRetries(state: PlanState): void {
  // A worker may have been freed for a head, which need not be the first in its line.
  for (const feed of state.feeds.values()) {
    const head = feed.isMultiResult && feed.order && waitingHead(state, feed);
    if (!head || !takerOf(state, head)) continue;
    for (const { tasks } of state.avoiding.values()) tasks.delete(head);
    retryDue(state, head);
  }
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

/** Reports the workers that keep retries waiting in vain. Returns when `releaseRetries` may have something to do. */
export function reviewRetries(state: PlanState, commands: Command[]): number {
  const { now } = state;
  let dueAt = Number.POSITIVE_INFINITY;
  for (const { worker: id, tasks } of state.avoiding.values()) {
    const [task] = tasks as Set<Task> & [Task];
    if (!state.feeds.has(task.feed)) return now;
    for (const worker of [state.workers.get(id) as WorkerLedger, ...freeWorkers(state, task)]) {
      if (waitsUntil(state, task, worker) <= now && avoids(state, task, worker)) {
        worker.failures = 0;
        worker.failingSince = now;
        commands.push({ type: 'sick', worker: worker.id, error: task.history?.at(-1)?.error });
      }
      dueAt = Math.min(dueAt, Math.max(now, waitsUntil(state, task, worker)));
    }
  }
  return dueAt;
}
