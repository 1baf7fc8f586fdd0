import { apply } from './events/apply.js';
import { cancelWaiting } from './events/on-cancel-waiting.js';
import { clearChanges } from './model/change-tracking.js';
import type { Command, PlanEvent } from './model/events-and-commands.js';
import { unlockKeys } from './model/keys-of-abandoned-tasks.js';
import type { PlanState } from './model/plan-state.js';
import { expireOld } from './model/rate-limiter.js';
import { updateTotals, updateWorkerTotals } from './model/running-totals.js';
import type { AssignControl, Policy } from './policies/policy.js';
import { assign, isRateLimited, prefetch } from './rules/assign.js';
import { revokeOverdue } from './rules/overdue-tasks.js';
import { preemptForHead } from './rules/preempt-for-ordered-head.js';
import { replenish } from './rules/pull.js';
import { endRests, nextRestEnd } from './rules/rests.js';
import { distributeLeftoverCredit, topUpResultCredit } from './rules/result-credit.js';
import { releaseRetries, reviewRetries } from './rules/retry-elsewhere.js';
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
  const { policies, control, assigner } = state;
  if (control) control.commands = commands;
  for (const event of events) if (!(control && isHandled(policies, event, control))) apply(state, event, commands);
  if (state.restingFeeds.size > 0) endRests(state);
  unlockKeys(state);
  if (state.avoiding.size > 0) {
    updateWorkerTotals(state);
    releaseRetries(state);
  }
  if (control) for (const policy of policies) policy.review?.(control);
  if (state.cancelWaiting) cancelWaiting(state, state.cancelWaiting.reason, commands);
  if (control) for (const policy of policies) policy.advance?.(control);
  updateTotals(state);
  // Preempted tasks are queued again and must be counted.
  if (preemptForHead(state, 'in hand', commands)) updateTotals(state);
  const before = commands.length;
  const heldUntil = control && assigner ? assigner.assign(control) : assignBatches(state, commands);
  replenish(state, commands);
  // Every change to the totals comes with a command, unless a policy has made it.
  const hasRetriesWaiting = state.avoiding.size > 0;
  if (commands.length > before || control || hasRetriesWaiting) updateTotals(state);
  let dueAt = state.restingFeeds.size > 0 ? nextRestEnd(state) : undefined;
  if (hasRetriesWaiting) dueAt = earliest(dueAt, reviewRetries(state, commands));
  if (control) {
    for (const policy of policies) dueAt = earliest(dueAt, policy.finish?.(control));
    control.commands = [];
  }
  clearChanges(state);
  scheduleWakeUp(state, heldUntil, !assigner && isRateLimited(state), dueAt, commands);
  // Commands to workers come first, because user code may be slow.
  return commands.sort(byUrgency);
}

function isHandled(policies: readonly Policy[], event: PlanEvent, control: AssignControl): boolean {
  for (const policy of policies) if (policy.handle?.(event, control)) return true;
  return false;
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
  'fail-pool': 1,
  sick: 1,
  cancel: 1,
  'cancel-leader': 1,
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
