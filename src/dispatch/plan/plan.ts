import { onAnswer } from './events/on-answer.js';
import { cancelFeed, cancelTasks } from './events/on-cancel.js';
import { cancelNotStarted, cancelWaiting } from './events/on-cancel-waiting.js';
import { addRestored, addTasks, drainFeed, endSource, openFeed, resize } from './events/on-feed-input.js';
import { onPartialResults } from './events/on-partial-results.js';
import { onTasksReturned } from './events/on-tasks-returned.js';
import { onTimeout } from './events/on-timeout.js';
import { chargeLoss, onWorkerLost } from './events/on-worker-lost.js';
import { changeFeed, clearChanges, markFeedChanged, markWorkerChanged } from './model/change-tracking.js';
import type { Command, PlanEvent } from './model/events-and-commands.js';
import { retryDue, unlockKeys } from './model/keys-of-abandoned-tasks.js';
import type { PlanState } from './model/plan-state.js';
import { expireOld } from './model/rate-limiter.js';
import { recordConsumed } from './model/result-bytes.js';
import { updateTotals } from './model/running-totals.js';
import { newWorkerLedger } from './model/worker-ledger.js';
import { assign, isRateLimited, prefetch, replenish } from './rules/assign.js';
import { revokeOverdue } from './rules/overdue-tasks.js';
import { preemptForHead, preemptTask } from './rules/preempt-for-ordered-head.js';
import { distributeLeftoverCredit, topUpResultCredit } from './rules/result-credit.js';
import { advanceRouting, finishRouting } from './rules/routing.js';
import { earliest, scheduleWakeUp, stealWork } from './rules/work-stealing.js';
import { assignWindows } from './windows/assign-windows.js';
import { applyToWindows } from './windows/window-events.js';

/**
 * Decides which worker gets which task: turns events into commands. It uses no clock, promise, thread or random number,
 * so the same state (which includes the time) and events always give the same result. All events of one call are
 * handled together.
 *
 * The state is updated in place: a copy of the queue for every frame would cost more than the tasks in it. Tests that
 * branch copy the state first.
 */
export function plan(state: PlanState, events: readonly PlanEvent[]): Command[] {
  const commands: Command[] = [];
  if (state.rateLimiter) expireOld(state.rateLimiter, state.now);
  if (state.router) state.router.moment = { at: state.now };
  const { windows } = state;
  for (const event of events) {
    if (windows) applyToWindows(state, windows, event, commands, apply);
    else apply(state, event, commands);
  }
  unlockKeys(state);
  if (state.gate?.review) for (const task of state.gate.review()) preemptTask(state, task, commands);
  if (state.cancelWaiting) cancelWaiting(state, state.cancelWaiting.reason, commands);
  if (state.router) advanceRouting(state, state.router, commands);
  updateTotals(state);
  // Preempted tasks are queued again and must be counted.
  if (preemptForHead(state, 'in hand', commands)) updateTotals(state);
  const before = commands.length;
  let heldUntil = windows ? assignWindows(state, commands) : assignBatches(state, commands);
  replenish(state, commands);
  // Every change to the totals comes with a command, unless a gate has parked a task.
  if (commands.length > before || state.gate) updateTotals(state);
  if (state.router) heldUntil = earliest(heldUntil, finishRouting(state, state.router));
  clearChanges(state);
  scheduleWakeUp(state, heldUntil, !windows && isRateLimited(state), commands);
  // Commands to workers come first, because user code may be slow.
  return byUrgency(commands);
}

/** Hands out credit and batches, and takes tasks back. Returns when to check again. */
function assignBatches(state: PlanState, commands: Command[]): number | undefined {
  const feedsWithRoom = topUpResultCredit(state, commands);
  let heldUntil = assign(state, commands);
  if (distributeLeftoverCredit(state, feedsWithRoom, commands)) heldUntil = assignAgain(state, commands);
  if (preemptForHead(state, 'queued', commands)) heldUntil = assignAgain(state, commands);
  prefetch(state, commands);
  heldUntil = earliest(heldUntil, stealWork(state, commands));
  return earliest(heldUntil, revokeOverdue(state, commands));
}

/** Assigns tasks again after a change that may allow more of them to be handed out. */
function assignAgain(state: PlanState, commands: Command[]): number | undefined {
  updateTotals(state);
  return assign(state, commands);
}

const URGENCY: Record<Command['type'], number> = {
  lease: 0,
  abort: 0,
  credit: 0,
  'take-back': 0,
  // A child must be on record before it is handed out.
  enqueued: 0,
  deliver: 1,
  parts: 1,
  discard: 1,
  ended: 1,
  fail: 1,
  fatal: 1,
  cancel: 1,
  'cancel-leader': 1,
  retry: 1,
  delay: 1,
  'forget-retry': 1,
  'close-source': 2,
  pull: 2,
  wake: 2,
  'feed-over': 3,
};

/**
 * Sorts commands by urgency and keeps their order within each level. Nearly always they are already sorted, or there
 * are very few.
 */
function byUrgency(commands: Command[]): Command[] {
  for (let at = 1; at < commands.length; at++) {
    const command = commands[at] as Command;
    if (URGENCY[command.type] >= URGENCY[(commands[at - 1] as Command).type]) continue;
    if (commands.length > 16) return commands.sort((a, b) => URGENCY[a.type] - URGENCY[b.type]);
    let to = at;
    for (; to > 0 && URGENCY[(commands[to - 1] as Command).type] > URGENCY[command.type]; to--) {
      commands[to] = commands[to - 1] as Command;
    }
    commands[to] = command;
  }
  return commands;
}

function apply(state: PlanState, event: PlanEvent, commands: Command[]): void {
  switch (event.type) {
    case 'feed-opened':
      return openFeed(state, event.feed);
    case 'pulled':
      return addTasks(state, event, commands);
    case 'restored':
      return addRestored(state, event, commands);
    case 'source-ended':
      return endSource(state, event.feed);
    case 'feed-drained':
      return drainFeed(state, event, commands);
    case 'feed-cancelled':
      return cancelFeed(state, event, commands);
    case 'tasks-cancelled':
      return cancelTasks(state, event, commands);
    case 'consumed': {
      const feed = changeFeed(state, event.feed);
      if (feed) recordConsumed(feed, event.count);
      return;
    }
    case 'untold': {
      const feed = changeFeed(state, event.feed);
      if (feed) feed.untold += event.count;
      return;
    }
    case 'withheld': {
      const feed = changeFeed(state, event.feed);
      if (feed) feed.withheld = event.count;
      return;
    }
    case 'holds-pool': {
      const feed = changeFeed(state, event.feed);
      if (feed) feed.hasHeldPool = true;
      return;
    }
    case 'given-up':
      return cancelNotStarted(state, event.reason, commands);
    case 'paused':
    case 'resumed':
      state.paused = event.type === 'paused';
      return;
    case 'asked': {
      const feed = changeFeed(state, event.feed);
      if (feed) feed.pendingPulls--;
      return;
    }
    case 'woken':
      state.wakeAt = undefined;
      return;
    case 'retries-due':
      for (const task of event.tasks) retryDue(state, task);
      return;
    case 'answered':
      return onAnswer(state, event, commands);
    case 'parts':
      return onPartialResults(state, event, commands);
    case 'taken-back':
      return onTasksReturned(state, event, commands);
    case 'transit-measured':
      state.transitMs = event.ms;
      return;
    case 'resized':
      return resize(state, event.by);
    case 'timed-out':
      return onTimeout(state, event, commands);
    case 'worker-ready': {
      const worker = newWorkerLedger(event.worker, state.afterTasks, event.labels);
      state.workers.set(event.worker, worker);
      return markWorkerChanged(state, worker);
    }
    case 'worker-relabelled': {
      const worker = state.workers.get(event.worker);
      if (worker) worker.labels = event.labels;
      // A task may wait for one of these labels.
      for (const feed of state.feeds.values()) markFeedChanged(state, feed);
      return;
    }
    case 'worker-retiring':
    case 'worker-ending': {
      const worker = state.workers.get(event.worker);
      if (!worker) return;
      markWorkerChanged(state, worker);
      worker.accepting = false;
      worker.isRetiring = true;
      worker.isTerminating ||= event.type === 'worker-ending';
      return;
    }
    case 'worker-gone':
      return onWorkerLost(state, event.worker, [], undefined, 0, commands);
    case 'worker-lost':
      if (event.charged) chargeLoss(state, event.worker, event.charged);
      return onWorkerLost(state, event.worker, event.running, event.loss, event.at, commands);
  }
}
