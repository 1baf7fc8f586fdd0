import { Heap } from '../../../base/collections/heap.js';
import type { FailedAttempt } from '../../../base/contract/outcome.js';
import type { Task } from '../../../base/contract/task.js';
import { failAttempt } from '../events/fail-attempt.js';
import { retryDue } from '../events/on-retry-due.js';
import { markFeedChanged } from '../model/change-tracking.js';
import type { Command } from '../model/events-and-commands.js';
import type { Rests } from '../model/feed.js';
import { type Feed, isFeedClosed, type PlanState, unsettled } from '../model/plan-state.js';
import { cannotRerun, releaseResultCredit } from '../model/result-room.js';
import { settleCharge } from './fairness.js';
import { earliest, revoke } from './work-stealing.js';

export const newRests = (): Rests => ({
  ends: new Heap(
    (a, b) => a.at < b.at,
    () => undefined,
  ),
  keys: new Map(),
});

/** Handles a task whose solver has asked to run it again in `ms`. That is no attempt. Its key rests meanwhile. */
export function postpone(
  state: PlanState,
  feed: Feed,
  task: Task,
  failure: Omit<FailedAttempt, 'attempt'>,
  ms: number,
  commands: Command[],
): void {
  // A timer lets the event loop turn, even if the solver asks for ever.
  const until = state.now + Math.max(1, ms);
  restKey(state, feed, task, until, commands);
  if (cannotRerun(feed, task)) return failAttempt(state, feed, task, failure, undefined, commands);
  settleCharge(state, feed, 1, failure.ranMs);
  releaseResultCredit(feed, task);
  feed.waitingRetry.add(task);
  commands.push({ type: 'postponed', task, last: { attempt: task.attempts + 1, ...failure }, afterMs: ms });
}

/**
 * Makes a task that waits for a retry due at a time. Unlike the timers of retries, it does so in one plan with all else
 * that is due then. So no task of its key overtakes it.
 */
function dueAt(state: PlanState, feed: Feed, task: Task, at: number): Rests {
  feed.rests ??= newRests();
  feed.rests.ends.push({ task, at });
  state.restingFeeds.add(feed);
  return feed.rests;
}

function restKey(state: PlanState, feed: Feed, task: Task, until: number, commands: Command[]): void {
  const { key } = task;
  const { keys } = dueAt(state, feed, task, until);
  const before = keys.get(key);
  keys.set(key, Math.max(until, before ?? until));
  if (before !== undefined) return;
  setResting(state, feed, key, true);
  for (const id of feed.workersUsed) {
    const worker = state.workers.get(id);
    if (!worker || worker.isTerminating || worker.pendingRevocations >= worker.unanswered) continue;
    if (worker.openLeases.some((each) => typeof each === 'object' && each.feed === feed.id && each.key === key))
      revoke(state, worker, worker.unanswered, commands);
  }
}

function setResting(state: PlanState, feed: Feed, key: unknown, isResting: boolean): void {
  markFeedChanged(state, feed);
  feed.queue.rest?.(key, isResting);
}

/** Ends the rests whose time is over. */
export function endRests(state: PlanState): void {
  for (const feed of state.restingFeeds) {
    const { ends, keys } = feed.rests as Rests;
    for (let first = ends.peek(); first && first.at <= state.now; first = ends.peek()) {
      const { task, at } = first;
      ends.pop();
      retryDue(state, task);
      if (keys.get(task.key) === at && keys.delete(task.key)) setResting(state, feed, task.key, false);
    }
  }
}

/** Returns when the next rest ends that a task may wait for. The others need no timer: a later plan ends them. */
export function nextRestEnd(state: PlanState): number | undefined {
  let next: number | undefined;
  for (const feed of state.restingFeeds) {
    const at = feed.rests?.ends.peek()?.at;
    if (at === undefined || isFeedClosed(state, feed)) state.restingFeeds.delete(feed);
    else if (unsettled(feed) > 0) next = earliest(next, at);
  }
  return next;
}
