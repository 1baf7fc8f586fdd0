import type { LeaseId, StreamId, Task } from '../../../base/contract/task.js';
import { type RunningLease, tagOf } from '../../../base/wire/shared-lease-state.js';
import type { OwnTask } from './own-task.js';
import { ABANDONED, type Abandonment, type WorkerLedger } from './plan-state.js';
import type { WorkerView } from './view.js';

/** Assigns tasks to a worker and returns the first of their consecutive leases. */
export function assignLeases(worker: WorkerLedger, tasks: readonly Task[]): LeaseId {
  const first = worker.nextLease;
  worker.openLeases = worker.openLeases.length === 0 ? tasks.slice() : worker.openLeases.concat(tasks);
  worker.nextLease += tasks.length;
  worker.unanswered += tasks.length;
  worker.remainingTasks -= tasks.length;
  if (worker.remainingTasks <= 0) worker.accepting = false;
  return first;
}

/** Records in each task which worker holds it, and as which lease. */
export function recordLeases({ id }: WorkerLedger, first: LeaseId, tasks: readonly OwnTask[]): void {
  for (const [i, task] of tasks.entries()) {
    task.worker = id;
    task.lease = first + i;
  }
}

/** Gives back the worker's allowance for tasks that never reached its solver and never will. */
export function refundTasks(worker: WorkerLedger, count: number): void {
  worker.remainingTasks += count;
  worker.accepting = worker.remainingTasks > 0 && !worker.isRetiring;
}

/** Extends the estimate of how long a worker is busy. Each of the `count` new tasks adds `costMs`. */
export function extendBusyEstimate(worker: WorkerLedger, count: number, costMs: number, now: number): void {
  const wasIdle = worker.unanswered === count;
  worker.busyUntil = (wasIdle ? now : Math.max(now, worker.busyUntil)) + count * costMs;
  worker.lastTaskMs = costMs;
}

/** Restarts the estimate after an answer: the remaining tasks start now. */
export function resetBusyEstimate(worker: WorkerLedger, now: number): void {
  worker.busyUntil = now + worker.unanswered * worker.lastTaskMs;
}

/**
 * Closes answered leases. Returns the task of each, or undefined if the lease is gone or was abandoned: that answer is
 * late and must not count.
 */
export function settleLeases(worker: WorkerLedger, leases: LeaseId | LeaseId[], count: number): (Task | undefined)[] {
  if (leases === worker.firstOpenLease && count <= worker.openLeases.length && worker.abandoned.size === 0) {
    // Fast path: nearly always the answer covers the oldest batch as a whole.
    const settled = worker.openLeases.slice(0, count) as (Task | undefined)[];
    worker.openLeases = worker.openLeases.slice(count);
    worker.firstOpenLease += count;
    worker.unanswered -= settled.includes(undefined) ? settled.filter(Boolean).length : count;
    dropSettledPrefix(worker);
    return settled;
  }
  const tasks: (Task | undefined)[] = [];
  for (let i = 0; i < count; i++) {
    const lease = typeof leases === 'number' ? leases + i : (leases[i] as LeaseId);
    const at = lease - worker.firstOpenLease;
    const entry = worker.openLeases[at];
    tasks.push(entry === ABANDONED ? undefined : entry);
    if (entry === undefined) continue;
    if (entry === ABANDONED) releaseAbandoned(worker, lease);
    worker.openLeases[at] = undefined;
    worker.unanswered--;
  }
  dropSettledPrefix(worker);
  return tasks;
}

/** Removes an abandoned lease that the worker no longer holds. If its task kept a key, the key can now be unlocked. */
function releaseAbandoned(worker: WorkerLedger, lease: LeaseId): void {
  worker.abandoned.delete(lease);
  const task = worker.leasesHoldingKeys.get(lease);
  if (!task) return;
  worker.leasesHoldingKeys.delete(lease);
  worker.tasksToUnlock.push(task);
}

/**
 * Abandons leases: their answers are still awaited but will be ignored. Returns those that were open, with their tasks.
 */
export function abandonLeases(
  worker: WorkerLedger,
  candidates: readonly LeaseId[],
  terms: Abandonment,
): { leases: LeaseId[]; tasks: Task[] } {
  const leases: LeaseId[] = [];
  const tasks: Task[] = [];
  for (const lease of candidates) {
    const task = taskOf(worker, lease);
    if (!task) continue;
    worker.openLeases[lease - worker.firstOpenLease] = ABANDONED;
    worker.abandoned.set(lease, terms);
    leases.push(lease);
    tasks.push(task);
  }
  return { leases, tasks };
}

/** Returns a worker's open leases for tasks of one feed. */
export function leasesOfFeed({ openLeases, firstOpenLease }: WorkerLedger, feed: StreamId): LeaseId[] {
  const leases: LeaseId[] = [];
  openLeases.forEach((entry, at) => {
    if (typeof entry === 'object' && entry.feed === feed) leases.push(firstOpenLease + at);
  });
  return leases;
}

/** Returns the task of a lease if the lease is still open. */
export function taskOf(worker: WorkerView | undefined, lease: LeaseId): Task | undefined {
  const entry = worker?.openLeases[lease - worker.firstOpenLease];
  return entry === ABANDONED ? undefined : entry;
}

/** Returns the open leases that the tags in a lease block refer to. */
export function leasesByTag(worker: WorkerView | undefined, running: readonly RunningLease[]): LeaseId[] {
  if (!worker) return [];
  const tags = running.map(({ tag }) => tag);
  return worker.openLeases.map((_, at) => worker.firstOpenLease + at).filter((lease) => tags.includes(tagOf(lease)));
}

function dropSettledPrefix(worker: WorkerLedger): void {
  let settledCount = 0;
  while (settledCount < worker.openLeases.length && worker.openLeases[settledCount] === undefined) settledCount++;
  if (settledCount === 0) return;
  worker.openLeases = worker.openLeases.slice(settledCount);
  worker.firstOpenLease += settledCount;
}
