import type { Task, WorkerId } from '../../../base/contract/task.js';
import { advanceHead } from '../model/advance-ordered-head.js';
import { changeFeed, markWorkerChanged } from '../model/change-tracking.js';
import type { BrokenRule, Command, FailedAnswer, PlanEvent } from '../model/events-and-commands.js';
import { refundTasks, resetBusyEstimate, settleLeases } from '../model/leases.js';
import type { Feed, PlanState, WorkerLedger } from '../model/plan-state.js';
import { recordResults } from '../model/result-bytes.js';
import { cannotRerun, releaseResultCredit } from '../model/result-room.js';
import { recordServiceTime } from '../model/task-cost.js';
import { settleCharge } from '../rules/fairness.js';
import { postpone } from '../rules/rests.js';
import { failAttempt } from './fail-attempt.js';
import { settleCancelled } from './on-cancel.js';
import { addChildren } from './on-feed-input.js';

type Answered = PlanEvent & { type: 'answered' };

/** Settles the tasks in a worker's answer, in its order. Answers to leases that are gone change nothing. */
export function onAnswer(state: PlanState, event: Answered, commands: Command[]): void {
  const worker = state.workers.get(event.worker);
  if (!worker) return;
  markWorkerChanged(state, worker);
  const tasks = settleLeases(worker, event.leases, event.values.length);
  worker.lastAnswerAt = event.at;
  worker.lastFinishedAt = event.at;
  worker.isBlocked = false;
  resetBusyEstimate(worker, event.at);
  // A worker that has begun all that it was asked for says nothing of the request.
  if (worker.firstOpenLease >= worker.notRevocableBefore) worker.pendingRevocations = 0;
  if (event.unsent) refundTasks(worker, tasks.length);
  if (worker.unanswered === 0) worker.runsSuspect = false;
  for (const [position, values, marks] of event.children ?? []) {
    const parent = tasks[position];
    if (parent && !event.broken?.some((each) => each.position === position))
      addChildren(state, parent, values, marks, event.at, commands);
  }
  const hasOnlyResults = !event.failures && !event.ended && !event.broken;
  if (hasOnlyResults) return deliver(state, event, tasks, 0, tasks.length, commands);
  let start = 0;
  for (const other of otherOutcomes(event)) {
    if (other.position < start) continue;
    deliver(state, event, tasks, start, other.position, commands);
    start = other.position + 1;
    const task = tasks[other.position];
    if (task) settleOther(state, event, task, other, commands);
  }
  deliver(state, event, tasks, start, tasks.length, commands);
}

/** What happened to a task if it did not simply give a result. A bare position is the end of its several results. */
type Other = BrokenRule | FailedAnswer | { readonly position: number };

/** Returns them in the order of the worker. A broken rule comes first, and replaces the outcome of its task. */
const otherOutcomes = ({ broken = [], failures = [], ended = [] }: Answered): Other[] =>
  [...broken, ...failures, ...ended.map((position) => ({ position }))].sort((a, b) => a.position - b.position);

function settleOther(state: PlanState, event: Answered, task: Task, other: Other, commands: Command[]): void {
  const feed = changeFeed(state, task.feed);
  if (!feed) return;
  const ranMs = event.times?.[other.position] ?? event.ranMs / event.values.length;
  if ('thrown' in other) {
    commands.push({ type: 'fatal', feed: feed.id, error: other.thrown });
    settleCharge(state, feed, 1, ranMs);
    releaseResultCredit(feed, task);
    settleCancelled(feed, [task], other.thrown, commands);
  } else if ('error' in other) {
    const failure = { error: other.error, workerId: event.worker, ranMs };
    if (other.restMs !== undefined) return postpone(state, feed, task, failure, other.restMs, commands);
    const mayRerun = other.isExcused && (task.maxAttempts ?? feed.maxAttempts) > 1 && !cannotRerun(feed, task);
    if (!mayRerun) return failAttempt(state, feed, task, failure, other.retryAfterMs, commands, other.isInDoubt);
    settleCharge(state, feed, 1, ranMs);
    releaseResultCredit(feed, task);
    feed.queue.putBack([task]);
  } else {
    feed.queue.settled([task]);
    recordDone(state, feed, [task], ranMs, event.worker);
    commands.push({ type: 'ended', feed: feed.id, task });
  }
}

/**
 * Creates one `deliver` command for each run of results of the same feed, from position `from` up to `to`. Nearly always
 * there is just one, which reuses the arrays of the answer.
 */
function deliver(
  state: PlanState,
  event: Answered,
  tasks: readonly (Task | undefined)[],
  from: number,
  to: number,
  commands: Command[],
): void {
  const { values, times, ranMs } = event;
  const mean = ranMs / values.length;
  let start = from;
  while (start < to) {
    const id = tasks[start]?.feed;
    let end = start + 1;
    while (end < to && tasks[end]?.feed === id) end++;
    const feed = id === undefined ? undefined : changeFeed(state, id);
    if (feed) {
      const isWholeAnswer = start === 0 && end === values.length;
      const done = (isWholeAnswer ? tasks : tasks.slice(start, end)) as readonly Task[];
      const results = isWholeAnswer ? values : values.slice(start, end);
      recordResults(feed, done, results);
      feed.queue.settled(done);
      recordDone(state, feed, done, times ? sum(times, start, end) : mean * (end - start), event.worker);
      commands.push({
        type: 'deliver',
        feed: feed.id,
        worker: event.worker,
        tasks: done,
        values: results,
        times: times ? times.slice(start, end) : mean,
      });
    }
    start = end;
  }
}

function recordDone(state: PlanState, feed: Feed, done: readonly Task[], ranMs: number, by: WorkerId): void {
  const worker = state.workers.get(by) as WorkerLedger;
  worker.isSound = true;
  worker.failedTasks = 0;
  settleCharge(state, feed, done.length, ranMs);
  feed.done += done.length;
  advanceHead(feed, done);
  if (feed.isMultiResult) for (const task of done) releaseResultCredit(feed, task);
  if (feed.families.size > 0) for (const task of done) feed.families.delete(task);
  recordServiceTime(state, feed, ranMs, done.length);
}

function sum(numbers: readonly number[], start: number, end: number): number {
  let total = 0;
  for (let i = start; i < end; i++) total += numbers[i] as number;
  return total;
}
