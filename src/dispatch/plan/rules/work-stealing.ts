import type { WorkerId } from '../../../base/contract/task.js';
import { markWorkerChanged } from '../model/change-tracking.js';
import type { Command } from '../model/events-and-commands.js';
import type { PlanState, WorkerLedger } from '../model/plan-state.js';
import { nextAllowedAt } from '../model/rate-limiter.js';
import { hasFreeSlot } from '../model/running-totals.js';
import { minTasksPerMessage } from '../model/task-cost.js';
import { coalesceDelay } from './coalesce-small-batches.js';
import { hasReadyFeed } from './ready-tasks.js';

/** Minimum amount of work in ms that is worth taking back. A message round trip takes about a tenth of this. */
const MIN_STEAL_MS = 0.5;

/**
 * Takes back tasks from a busy worker when another worker has a free slot and no queued task can be handed out. It
 * takes half of the tasks that the most loaded worker has not started. Tasks that would be done before they could be
 * returned stay, unless they are overdue.
 *
 * Returns when to check again, if a worker may turn out to be late.
 */
export function stealWork(state: PlanState, commands: Command[]): number | undefined {
  if (state.paused || state.overloadedWorkers.size === 0 || !hasFreeSlot(state) || hasReadyFeed(state))
    return undefined;
  // Ask one worker at a time: the tasks that it returns are handed out first.
  for (const id of state.revokingWorkers) if (state.overloadedWorkers.has(id)) return undefined;
  let recheckAt: number | undefined;
  const delayMs = coalesceDelay(state);
  for (let at = 0; at < state.overloadedWorkers.size; at++) {
    const worker = state.workers.get(state.overloadedWorkers.at(at) as WorkerId);
    if (!worker || worker.nextLease === worker.notRevocableBefore) continue;
    const count = queuedBehind(state, worker);
    const lateAt = worker.busyUntil + (count < minTasksPerMessage(worker.lastTaskMs) ? delayMs : MIN_STEAL_MS);
    if (remainingMs(state, worker, count) < MIN_STEAL_MS && state.now < lateAt)
      recheckAt = Math.min(recheckAt ?? lateAt, lateAt);
    else return revoke(state, worker, Math.ceil(count / 2), commands);
  }
  return recheckAt;
}

/** Asks for `count` tasks that a worker has not begun. */
export function revoke(state: PlanState, victim: WorkerLedger, count: number, commands: Command[]): undefined {
  markWorkerChanged(state, victim);
  // Tasks that the worker is given from now on are not part of this request.
  victim.notRevocableBefore = victim.nextLease;
  victim.pendingRevocations = count;
  commands.push({ type: 'take-back', worker: victim.id, count: victim.pendingRevocations });
}

export const earliest = (a: number | undefined, b: number | undefined): number | undefined =>
  a === undefined || b === undefined ? (a ?? b) : Math.min(a, b);

/** Schedules a wake-up for the time when the next task may be handed out or taken back, or for `dueAt`. */
export function scheduleWakeUp(
  state: PlanState,
  recheckAt: number | undefined,
  isRateLimited: boolean,
  dueAt: number | undefined,
  commands: Command[],
): void {
  const { rateLimiter } = state;
  const at = earliest(dueAt, rateLimiter && isRateLimited ? nextAllowedAt(rateLimiter) : recheckAt);
  if (at === state.wakeAt) return;
  state.wakeAt = at;
  commands.push({ type: 'wake', at });
}

/** Returns the number of tasks that wait behind the running ones in a worker. */
const queuedBehind = ({ concurrency }: PlanState, { unanswered }: WorkerLedger): number => unanswered - concurrency;

/**
 * Estimates how many ms a worker will still be busy. The waiting tasks are not done, so it is never less than their
 * running time.
 */
const remainingMs = ({ now }: PlanState, { busyUntil, lastTaskMs }: WorkerLedger, waiting: number): number =>
  Math.max(busyUntil - now, waiting * lastTaskMs);
