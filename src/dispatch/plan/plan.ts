import { apply } from './events/apply.js';
import { failQueued } from './events/fail-attempt.js';
import { cancelWaiting } from './events/on-cancel-waiting.js';
import { clearChanges } from './model/change-tracking.js';
import type { Command, PlanEvent } from './model/events-and-commands.js';
import { unlockKeys } from './model/keys-of-abandoned-tasks.js';
import type { PlanState } from './model/plan-state.js';
import { expireOld } from './model/rate-limiter.js';
import { updateTotals, updateWorkerTotals } from './model/running-totals.js';
import { assign, isRateLimited, prefetch } from './rules/assign.js';
import { revokeOverdue } from './rules/overdue-tasks.js';
import { replenish } from './rules/pull.js';
import { advanceQueues, scheduleQueues } from './rules/queue-timers.js';
import { endRests, nextRestEnd } from './rules/rests.js';
import { distributeLeftoverCredit, topUpResultCredit } from './rules/result-credit.js';
import { nextRetryRelease, releaseRetries } from './rules/retry-elsewhere.js';
import { unblockOrderedHeads } from './rules/unblock-ordered-head.js';
import { earliest, scheduleWakeUp, stealWork } from './rules/work-stealing.js';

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
  for (const event of events) apply(state, event, commands);
  if (state.restingFeeds.size > 0) endRests(state);
  unlockKeys(state);
  if (state.avoiding.size > 0) {
    updateWorkerTotals(state);
    releaseRetries(state);
  }
  for (const gate of state.gates) gate.review(state, (task, cause) => failQueued(state, task, cause, commands));
  if (state.cancelWaiting) cancelWaiting(state, state.cancelWaiting.reason, commands);
  advanceQueues(state);
  updateTotals(state);
  const before = commands.length;
  const heldUntil = assignBatches(state, commands);
  replenish(state, commands);
  // Every change to the totals comes with a command, unless a retry was set aside.
  const hasRetriesWaiting = state.avoiding.size > 0;
  if (commands.length > before || hasRetriesWaiting) updateTotals(state);
  let dueAt = state.restingFeeds.size > 0 ? nextRestEnd(state) : undefined;
  if (hasRetriesWaiting) dueAt = earliest(dueAt, nextRetryRelease(state));
  dueAt = earliest(dueAt, scheduleQueues(state));
  for (const gate of state.gates) dueAt = earliest(dueAt, gate.finish(state));
  clearChanges(state);
  scheduleWakeUp(state, heldUntil, isRateLimited(state), dueAt, commands);
  // Commands to workers come first, because user code may be slow.
  return commands.sort(byUrgency);
}

/** Hands out credit and batches, and takes tasks back. Returns when to check again. */
function assignBatches(state: PlanState, commands: Command[]): number | undefined {
  const feedsWithRoom = topUpResultCredit(state, commands);
  let heldUntil = assign(state, commands);
  if (distributeLeftoverCredit(state, feedsWithRoom, commands)) {
    updateTotals(state);
    heldUntil = assign(state, commands);
  }
  prefetch(state, commands);
  unblockOrderedHeads(state, commands);
  heldUntil = earliest(heldUntil, stealWork(state, commands));
  return earliest(heldUntil, revokeOverdue(state, commands));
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
  ended: 1,
  fail: 1,
  fatal: 1,
  cancel: 1,
  retry: 1,
  postponed: 1,
  delay: 1,
  doubt: 1,
  'forget-retry': 1,
  'close-source': 2,
  pull: 2,
  wake: 2,
  'feed-over': 3,
};

const byUrgency = (a: Command, b: Command): number => URGENCY[a.type] - URGENCY[b.type];
