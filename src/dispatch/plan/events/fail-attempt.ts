import type { FailedAttempt } from '../../../base/contract/outcome.js';
import type { Task } from '../../../base/contract/task.js';
import { taskError } from '../../task-errors.js';
import { advanceHead } from '../model/advance-ordered-head.js';
import { changeFeed } from '../model/change-tracking.js';
import type { Command, PlanEvent } from '../model/events-and-commands.js';
import { settleKeys } from '../model/keys-of-abandoned-tasks.js';
import type { OwnTask } from '../model/own-task.js';
import { type Feed, forgetMoving, type PlanState } from '../model/plan-state.js';
import { cannotRerun, releaseResultCredit } from '../model/result-room.js';
import { failuresOn } from '../model/worker-ledger.js';
import { settleCharge } from '../rules/fairness.js';
import { settleCancelled } from './on-cancel.js';

/** Adds a failed attempt to the history of its task. The caller decides what happens to the task. */
export function recordFailure(
  state: PlanState,
  feed: Feed,
  task: OwnTask,
  failure: Omit<FailedAttempt, 'attempt'>,
): FailedAttempt {
  settleCharge(state, feed, 1, failure.ranMs);
  releaseResultCredit(feed, task);
  const worker = state.workers.get(failure.workerId);
  if (worker) {
    if (worker.isSound || failuresOn(worker, task) === 0) worker.failedTasks++;
    worker.isSound = false;
  }
  task.attempts++;
  const last = { attempt: task.attempts, ...failure };
  task.history = [...(task.history ?? []), last];
  return last;
}

/** Handles an attempt that ended in an error: the task waits for its next attempt, or fails. */
export function failAttempt(
  state: PlanState,
  feed: Feed,
  task: Task,
  failure: Omit<FailedAttempt, 'attempt'>,
  retryAfterMs: number | undefined,
  commands: Command[],
  isInDoubt = false,
): void {
  const last = recordFailure(state, feed, task, failure);
  if (retryAfterMs !== undefined && !cannotRerun(feed, task)) {
    feed.retried++;
    commands.push({ type: 'retry', task, afterMs: retryAfterMs });
  } else if (isInDoubt) {
    feed.inDoubt ??= new Set();
    feed.inDoubt.add(task);
    commands.push({ type: 'doubt', task, last });
  } else return failForGood(feed, task, last, commands);
  feed.waitingRetry.add(task);
}

/** Settles a task whose failure was in doubt, unless it was cancelled meanwhile. */
export function endDoubt(
  state: PlanState,
  { task, reason }: PlanEvent & { type: 'doubt-ended' },
  commands: Command[],
): void {
  const feed = changeFeed(state, task.feed);
  if (!feed?.inDoubt?.delete(task) || !feed.waitingRetry.delete(task)) return;
  if (reason) settleCancelled(feed, [task], reason, commands);
  else failForGood(feed, task, task.history?.at(-1) as FailedAttempt, commands);
}

/** Fails a queued task without running it. Returns false if it is not queued or its consumer is too far behind. */
export function failQueued(state: PlanState, task: OwnTask, cause: unknown, commands: Command[]): boolean {
  const feed = changeFeed(state, task.feed);
  if (!feed || feed.unconsumed >= feed.resultCapacity || !feed.queue.remove(task)) return false;
  forgetMoving(feed, task);
  const last = { attempt: task.attempts + 1, error: taskError(task, cause), workerId: 0, ranMs: 0 };
  task.attempts++;
  task.history = [...(task.history ?? []), last];
  failForGood(feed, task, last, commands);
  return true;
}

/** Fails a task that gets no further attempt. */
export function failForGood(feed: Feed, task: Task, last: FailedAttempt, commands: Command[]): void {
  feed.failed++;
  advanceHead(feed, [task]);
  settleKeys(feed, [task]);
  feed.families.delete(task);
  commands.push({ type: 'fail', feed: feed.id, task, last });
}
