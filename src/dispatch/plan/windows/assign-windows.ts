import type { Task, WorkerId } from '../../../base/contract/task.js';
import { markWorkerChanged } from '../model/change-tracking.js';
import type { Command } from '../model/events-and-commands.js';
import { allLanes, type Lane, serves } from '../model/lanes.js';
import { assignLeases, recordLeases } from '../model/leases.js';
import type { Feed, PlanState, WorkerLedger } from '../model/plan-state.js';
import { nextAllowedAt, recordAssigned, remainingByRate } from '../model/rate-limiter.js';
import { updateTotals, updateWorkerTotals } from '../model/running-totals.js';
import { type LeasedWindow, type WindowState, windowsOf } from '../model/window-state.js';
import { recordFeedWorker } from '../rules/assign.js';
import { chargeEstimate } from '../rules/fairness.js';
import { earliest } from '../rules/work-stealing.js';
import { nextWindow, reviewFeeds } from './fill-windows.js';

/**
 * Hands out windows, each to a worker that can begin it at once. In a pool with a batch solver, this replaces the rules
 * for batches, credit and work stealing.
 *
 * Returns when to check again, if a window waits for its time or for the rate.
 */
export function assignWindows(state: PlanState, commands: Command[]): number | undefined {
  let recheckAt: number | undefined;
  if (!state.paused)
    for (const lane of allLanes(state)) recheckAt = earliest(recheckAt, serveFreeWorkers(state, lane, commands));
  reviewFeeds(state);
  // Staging changes the totals without a command.
  updateTotals(state);
  return recheckAt;
}

function serveFreeWorkers(state: PlanState, lane: Lane, commands: Command[]): number | undefined {
  const { rateLimiter, totals } = state;
  const windows = lane.windows as WindowState;
  for (let worker = freeWorker(state, lane); worker; worker = freeWorker(state, lane)) {
    const window = nextWindow(state, lane);
    if (!window) return windows.waiting.oldest?.dueAt;
    const count = Math.min(window.tasks.size, worker.remainingTasks);
    if (rateLimiter && count > remainingByRate(rateLimiter)) return nextAllowedAt(rateLimiter);
    const [first] = window.tasks;
    if (first?.suspect && worker.unanswered > 0) return undefined;
    if (state.gate?.allowance(worker) === 0) return undefined;
    leaseWindow(state, windows, worker, [...window.tasks].slice(0, count), commands);
  }
  // An elastic crew may have no worker, and starts none until the rate allows a task.
  return rateLimiter && totals.queued > 0 && remainingByRate(rateLimiter) === 0
    ? nextAllowedAt(rateLimiter)
    : undefined;
}

/** Returns the least loaded worker that can begin a window. */
function freeWorker({ workersByLoad, workers, concurrency }: PlanState, lane: Lane): WorkerLedger | undefined {
  for (let at = 0; at < workersByLoad.size; at++) {
    const worker = workers.get(workersByLoad.at(at) as WorkerId) as WorkerLedger;
    if (windowsOf(lane.windows as WindowState, worker.id).length < concurrency && serves(worker, lane)) return worker;
  }
  return undefined;
}

function leaseWindow(
  state: PlanState,
  windows: WindowState,
  worker: WorkerLedger,
  tasks: readonly Task[],
  commands: Command[],
): void {
  markWorkerChanged(state, worker);
  for (const task of tasks) {
    const feed = state.feeds.get(task.feed) as Feed;
    feed.queue.remove(task);
    chargeEstimate(state, feed, 1);
    recordFeedWorker(state, feed, worker);
  }
  if (state.rateLimiter) recordAssigned(state.rateLimiter, tasks.length, state.now);
  const { feed, suspect } = tasks[0] as Task;
  const first = assignLeases(worker, tasks);
  state.gate?.leased?.(worker, first, tasks);
  recordLeases(worker, first, tasks);
  worker.runsSuspect = suspect;
  const leases = tasks.map((_, at) => first + at) as LeasedWindow['leases'];
  windows.leased.set(worker.id, [...windowsOf(windows, worker.id), { leases, isSuspect: suspect }]);
  updateWorkerTotals(state);
  commands.push({ type: 'lease', worker: worker.id, feed, first, tasks, credit: 0 });
}
