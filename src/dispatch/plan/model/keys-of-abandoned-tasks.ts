import type { LeaseId, Task } from '../../../base/contract/task.js';
import { NO_KEY } from '../../../base/task-marks.js';
import { changeFeed } from './change-tracking.js';
import type { Feed, PlanState, WorkerLedger } from './plan-state.js';

/**
 * Keeps the keys of abandoned tasks locked. Tasks with the same key run one at a time, and an abandoned task may still
 * be running until its worker answers or is gone.
 */
export function lockKeys(
  state: PlanState,
  worker: WorkerLedger,
  { leases, tasks }: { readonly leases: readonly LeaseId[]; readonly tasks: readonly Task[] },
): void {
  for (const [i, task] of tasks.entries()) {
    if (task.key === NO_KEY) continue;
    const lease = leases[i] as LeaseId;
    worker.leasesHoldingKeys.set(lease, task);
    changeFeed(state, task.feed)?.lockedKeys.set(task, { worker: worker.id, lease, isDue: false });
  }
}

/**
 * Unlocks the keys of abandoned tasks that no worker holds any more: the late answer has arrived, or the worker is
 * gone.
 */
export function unlockKeys(state: PlanState): void {
  const { workers } = state.changed;
  for (const worker of workers) {
    const isGone = state.workers.get(worker.id) !== worker;
    if (isGone) for (const task of worker.leasesHoldingKeys.values()) unlockKey(state, task);
    if (worker.tasksToUnlock.length === 0) continue;
    for (const task of worker.tasksToUnlock) unlockKey(state, task);
    worker.tasksToUnlock = [];
  }
}

function unlockKey(state: PlanState, task: Task): void {
  const feed = changeFeed(state, task.feed);
  const held = feed?.lockedKeys.get(task);
  if (!feed || !held) return;
  feed.lockedKeys.delete(task);
  if (!feed.waitingRetry.has(task)) feed.queue.settled([task]);
  else if (held.isDue) putBack(feed, task);
}

/** Releases the keys of tasks that have their outcome, except for keys that are still locked. */
export function settleKeys(feed: Feed, tasks: readonly Task[]): void {
  feed.queue.settled(feed.lockedKeys.size === 0 ? tasks : tasks.filter((task) => !feed.lockedKeys.has(task)));
}

/** Queues a task that has waited for its retry. */
export function putBack(feed: Feed, task: Task): void {
  feed.waitingRetry.delete(task);
  feed.queue.putBack([task]);
}
