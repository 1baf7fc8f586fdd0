import type { LeaseId, Task } from '../../../base/contract/task.js';
import { Regroup } from '../../queue/windows/waiting-windows.js';
import { onWorkerLost } from '../events/on-worker-lost.js';
import { changeFeed, markWorkerChanged } from '../model/change-tracking.js';
import type { Command, PlanEvent } from '../model/events-and-commands.js';
import { lockKeys, retryDue } from '../model/keys-of-abandoned-tasks.js';
import { abandonLeases, refundTasks, settleLeases, taskOf } from '../model/leases.js';
import { ABANDONED, type Feed, type PlanState, type WorkerLedger } from '../model/plan-state.js';
import { type LeasedWindow, type WindowState, windowsOf } from '../model/window-state.js';
import { settleCharge } from '../rules/fairness.js';
import { queueOf } from './fill-windows.js';

type Apply = (state: PlanState, event: PlanEvent, commands: Command[]) => void;

/** Applies an event in a pool with windows. `apply` handles those that mean the same without windows. */
export function applyToWindows(
  state: PlanState,
  windows: WindowState,
  event: PlanEvent,
  commands: Command[],
  apply: Apply,
): void {
  const worker = 'worker' in event ? state.workers.get(event.worker) : undefined;
  if (!worker) {
    const before = commands.length;
    apply(state, event, commands);
    for (const command of commands.splice(before)) {
      if (command.type === 'abort') abortUnwanted(state, windows, command, commands);
      else commands.push(command);
    }
    return;
  }
  const held = windowsOf(windows, worker.id);
  const timedOut = event.type === 'timed-out' && sharedWindow(state, worker.id, event.lease);
  if (timedOut) onWindowTimeout(state, worker, timedOut, event, commands);
  else if (event.type === 'window-failed') onWindowFailed(state, worker, event);
  else if (event.type === 'worker-lost') onWindowsLost(state, worker, held, event, commands);
  else apply(state, event, commands);
  const open = held.filter(({ leases }) => worker.openLeases[leases[0] - worker.firstOpenLease] !== undefined);
  if (open.length > 0 && state.workers.has(worker.id)) windows.leased.set(worker.id, open);
  else windows.leased.delete(worker.id);
}

/** Returns the window that begins with this lease, if it has several tasks. */
export const sharedWindow = (
  { windows }: Readonly<PlanState>,
  worker: number,
  first: LeaseId,
): LeasedWindow | undefined =>
  windows && windowsOf(windows, worker).find(({ leases }) => leases[0] === first && leases.length > 1);

/**
 * Returns the open leases of a worker as its time limits see them: only the first lease of each window. It stands for the
 * task with the shortest limit, and is abandoned only if all are.
 */
export function firstLeases(windows: WindowState, worker: WorkerLedger): WorkerLedger['openLeases'] {
  const entries: WorkerLedger['openLeases'] = [];
  const limit = ({ timeout = Number.MAX_VALUE }: Task): number => timeout;
  for (const window of windowsOf(windows, worker.id)) {
    const [strictest] = wantedTasks(worker, window).sort((a, b) => limit(a) - limit(b));
    entries[window.leases[0] - worker.firstOpenLease] = strictest ?? ABANDONED;
  }
  return entries;
}

/** The tasks of a window that were not cancelled. */
const wantedTasks = (worker: WorkerLedger, { leases }: LeasedWindow): Task[] =>
  leases.flatMap((lease) => taskOf(worker, lease) ?? []);

/** Replaces an `abort` of cancelled tasks: a window is aborted only with its last task. */
function abortUnwanted(
  state: PlanState,
  windows: WindowState,
  abort: Command & { type: 'abort' },
  commands: Command[],
): void {
  const worker = state.workers.get(abort.worker) as WorkerLedger;
  for (const { leases } of windowsOf(windows, worker.id)) {
    const [first] = leases;
    const isHit = abort.leases.some((lease) => lease >= first && lease < first + leases.length);
    if (!isHit || leases.some((lease) => taskOf(worker, lease))) continue;
    // The first task may have been cancelled long ago, but the solver learns of it only now.
    worker.abandoned.set(first, { at: state.now, graceMs: state.stopTimeout });
    commands.push({ ...abort, leases: [first] });
  }
}

function onWindowFailed(
  state: PlanState,
  worker: WorkerLedger,
  { first, ranMs }: PlanEvent & { type: 'window-failed' },
): void {
  const window = sharedWindow(state, worker.id, first);
  if (!window) return;
  const tasks = wantedTasks(worker, window);
  markWorkerChanged(state, worker);
  settleLeases(worker, first, window.leases.length);
  worker.runsSuspect = false;
  if (ranMs === undefined) refundTasks(worker, window.leases.length);
  else worker.lastAnswerAt = state.now;
  runOneByOne(state, tasks, ranMs ?? 0);
}

function onWindowTimeout(
  state: PlanState,
  worker: WorkerLedger,
  { leases }: LeasedWindow,
  { at, error, ranMs }: PlanEvent & { type: 'timed-out' },
  commands: Command[],
): void {
  const terms = { at, graceMs: state.grace };
  const abandoned = abandonLeases(worker, leases, terms);
  if (abandoned.tasks.length === 0) return;
  markWorkerChanged(state, worker);
  worker.abandoned.set(leases[0], terms);
  lockKeys(state, worker, abandoned);
  commands.push({ type: 'abort', worker: worker.id, leases: [leases[0]], reason: error });
  runOneByOne(state, abandoned.tasks, ranMs);
}

/** Queues the tasks of a failed window again. Nobody knows which of them is bad, so none loses an attempt. */
function runOneByOne(state: PlanState, tasks: readonly Task[], ranMs: number): void {
  const group = new Regroup(true);
  for (const task of tasks) {
    const feed = changeFeed(state, task.feed) as Feed;
    settleCharge(state, feed, 1, ranMs / tasks.length);
    queueOf(feed).groups.set(task, group);
    // As a retry that is due, it waits until its key is unlocked.
    feed.waitingRetry.add(task);
    retryDue(state, task);
  }
}

/**
 * Blames all tasks of the windows that were running. Such a window runs again as it was, and after a second loss one by
 * one. So it does at once if a task has only one attempt left, which it must not lose because of another task.
 */
function onWindowsLost(
  state: PlanState,
  worker: WorkerLedger,
  held: readonly LeasedWindow[],
  { running, loss, at }: PlanEvent & { type: 'worker-lost' },
  commands: Command[],
): void {
  const blamed = running ? held.filter(({ leases }) => running.includes(leases[0])) : held;
  const isKnown = running !== undefined || held.length === 1;
  onWorkerLost(state, worker.id, isKnown ? blamed.flatMap(({ leases }) => leases) : undefined, loss, at, commands);
  const feedOf = (task: Task): Feed => state.feeds.get(task.feed) as Feed;
  const attemptsLeft = (task: Task): number => feedOf(task).maxAttempts - task.losses;
  for (const window of held) {
    const suspects = wantedTasks(worker, window).filter((task) => task.suspect && attemptsLeft(task) > 0);
    const group = new Regroup(window.isSuspect || suspects.some((task) => attemptsLeft(task) === 1));
    for (const task of suspects) queueOf(feedOf(task)).groups.set(task, group);
  }
}
