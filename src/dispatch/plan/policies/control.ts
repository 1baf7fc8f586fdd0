import type { FailedAttempt } from '../../../base/contract/outcome.js';
import type { FeedId, LeaseId, SharedOutcome, Task, WorkerId } from '../../../base/contract/task.js';
import { taskError } from '../../task-errors.js';
import { apply } from '../events/apply.js';
import { failForGood } from '../events/fail-attempt.js';
import { retryDue } from '../events/on-retry-due.js';
import { advanceHead } from '../model/advance-ordered-head.js';
import { changeFeed, markFeedChanged, markWorkerChanged } from '../model/change-tracking.js';
import type { Command, PlanEvent } from '../model/events-and-commands.js';
import { lockKeys } from '../model/keys-of-abandoned-tasks.js';
import { serves } from '../model/lanes.js';
import { abandonLeases, assignLeases, recordLeases, refundTasks, settleLeases } from '../model/leases.js';
import type { OwnTask } from '../model/own-task.js';
import { type Feed, forgetMoving, type PlanState, sourceDemand, type WorkerLedger } from '../model/plan-state.js';
import { nextAllowedAt, recordAssigned, remainingByRate } from '../model/rate-limiter.js';
import { resultRoom } from '../model/result-room.js';
import { updateWorkerTotals } from '../model/running-totals.js';
import type { FeedView, WorkerView } from '../model/view.js';
import { countFailure } from '../model/worker-ledger.js';
import { recordFeedWorker } from '../rules/assign.js';
import { mostUrgent } from '../rules/call-priority.js';
import { chargeEstimate, nextFeed, settleCharge, updateRanking } from '../rules/fairness.js';
import { preemptTask } from '../rules/preempt-for-ordered-head.js';
import { dueAt } from '../rules/rests.js';
import { avoids, takerOf, waitForOther } from '../rules/retry-elsewhere.js';
import { allowance, parks, reportLeased } from './ask-policies.js';
import { wantedTasks } from './joint-leases.js';
import type { AssignControl, JointLease } from './policy.js';

/** Changes the state on behalf of policies. */
export class Control implements AssignControl {
  readonly state: PlanState;
  commands: Command[] = [];

  constructor(state: PlanState) {
    this.state = state;
  }

  get rate(): AssignControl['rate'] {
    const { rateLimiter } = this.state;
    return { remaining: remainingByRate(rateLimiter), nextAt: rateLimiter && nextAllowedAt(rateLimiter) };
  }

  touch(feed: FeedId): void {
    changeFeed(this.state, feed);
  }

  resultRoom(feed: FeedView): number {
    return resultRoom(feed as Feed);
  }

  parks(task: Task): boolean {
    return task === this.state.passedOver || parks(this.state, task);
  }

  settle(task: OwnTask, outcome: SharedOutcome): void {
    const feed = changeFeed(this.state, task.feed) as Feed;
    advanceHead(feed, [task]);
    feed.families.delete(task);
    feed.queue.settled([task]);
    if ('failed' in outcome) {
      task.attempts = outcome.failed.attempts;
      task.history = outcome.failed.history;
      feed.failed++;
      this.commands.push({ type: 'fail', feed: feed.id, task, last: task.history?.at(-1) as FailedAttempt });
    } else {
      feed.done++;
      feed.unconsumed++;
      const { worker, value, host } = outcome;
      if (host !== undefined) task.host = host;
      this.commands.push({ type: 'deliver', feed: feed.id, worker, tasks: [task], values: [value], times: 0 });
    }
  }

  fail(task: OwnTask, cause: unknown): boolean {
    const feed = this.state.feeds.get(task.feed);
    if (!feed || feed.unconsumed >= feed.resultCapacity || !feed.queue.remove(task)) return false;
    markFeedChanged(this.state, feed);
    forgetMoving(feed, task);
    const last = { attempt: task.attempts + 1, error: taskError(task, cause), workerId: 0, ranMs: 0 };
    task.attempts++;
    task.history = [...(task.history ?? []), last];
    failForGood(feed, task, last, this.commands);
    return true;
  }

  failPool(error: unknown): void {
    this.commands.push({ type: 'fail-pool', error });
  }

  cancel(task: Task, reason: unknown): void {
    this.commands.push({ type: 'cancel-leader', task, reason });
  }

  preempt(task: Task): void {
    preemptTask(this.state, task, this.commands);
  }

  apply(event: PlanEvent): void {
    apply(this.state, event, this.commands);
  }

  demand(feed: FeedView): number {
    return sourceDemand(feed);
  }

  rank(isReady: (feed: FeedView) => boolean): void {
    updateRanking(this.state, isReady);
  }

  nextFeed(isReady: (feed: FeedView) => boolean, label: string | undefined): FeedView | undefined {
    const { state } = this;
    const next = nextFeed(state, isReady, state.lanes?.get(label));
    const feed = next && mostUrgent(state, next, (each) => each.lane === next.lane);
    if (feed) markFeedChanged(state, feed);
    return feed;
  }

  findWorker(label: string | undefined, fits: (worker: WorkerView) => boolean): WorkerView | undefined {
    const { workersByLoad, workers } = this.state;
    for (let at = 0; at < workersByLoad.size; at++) {
      const worker = workers.get(workersByLoad.at(at) as WorkerId) as WorkerLedger;
      if (fits(worker) && serves(worker, { label })) return worker;
    }
    return undefined;
  }

  allowance(worker: WorkerView): number {
    return allowance(this.state, worker);
  }

  steer(offered: WorkerView, tasks: readonly Task[]): WorkerView | undefined {
    const { state } = this;
    const retry = tasks.find((task) => avoids(state, task, offered as WorkerLedger));
    if (!retry) return offered;
    const worker = takerOf(state, retry) ?? (offered as WorkerLedger);
    const avoiding = tasks.filter((task) => avoids(state, task, worker));
    for (const task of avoiding) {
      state.feeds.get(task.feed)?.queue.remove(task);
      waitForOther(state, task, worker);
    }
    return avoiding.length === 0 ? worker : undefined;
  }

  lease(id: WorkerId, tasks: readonly Task[]): JointLease {
    const { state } = this;
    const worker = state.workers.get(id) as WorkerLedger;
    markWorkerChanged(state, worker);
    for (const task of tasks) {
      const feed = state.feeds.get(task.feed) as Feed;
      feed.queue.remove(task);
      chargeEstimate(state, feed, 1);
      recordFeedWorker(state, feed, worker);
    }
    if (state.rateLimiter) recordAssigned(state.rateLimiter, tasks.length, state.now);
    const { feed, suspect } = tasks[0] as Task;
    if (worker.unanswered === 0) worker.busySince = state.now;
    const first = assignLeases(worker, tasks);
    reportLeased(state, worker, first, tasks);
    recordLeases(worker, first, tasks);
    worker.runsSuspect = suspect;
    updateWorkerTotals(state);
    this.commands.push({ type: 'lease', worker: id, feed, first, tasks, credit: 0 });
    return { leases: tasks.map((_, at) => first + at) as [LeaseId, ...LeaseId[]] };
  }

  tasksOf(worker: WorkerView, joint: JointLease): Task[] {
    return wantedTasks(worker, joint);
  }

  release(joint: JointLease, event: PlanEvent & { type: 'window-failed' | 'timed-out' }): Task[] {
    const { state } = this;
    const { leases } = joint;
    const worker = state.workers.get(event.worker) as WorkerLedger;
    const tasks = wantedTasks(worker, joint);
    if (event.type === 'timed-out') {
      if (tasks.length === 0) return tasks;
      const terms = { at: event.at, graceMs: state.grace };
      markWorkerChanged(state, worker);
      lockKeys(state, worker, abandonLeases(worker, leases, terms));
      worker.abandoned.set(leases[0], terms);
      this.commands.push({ type: 'abort', worker: worker.id, leases: [leases[0]], reason: event.error });
    } else {
      markWorkerChanged(state, worker);
      settleLeases(worker, leases[0], leases.length);
      worker.runsSuspect = false;
      if (event.ranMs === undefined) refundTasks(worker, leases.length);
      else worker.lastAnswerAt = state.now;
    }
    const retried: OwnTask[] = tasks.filter((task) => event.retries?.has(task));
    if (retried[0]) countFailure(worker, retried[0], state.now);
    for (const task of retried)
      task.failedWindows = [...(task.failedWindows ?? []), { workerId: worker.id, host: worker.host }];
    for (const task of tasks) {
      const feed = changeFeed(state, task.feed) as Feed;
      settleCharge(state, feed, 1, (event.ranMs ?? 0) / tasks.length);
      feed.waitingRetry.add(task);
    }
    return tasks;
  }

  requeue(tasks: readonly Task[], at: number): void {
    const { state } = this;
    // As a retry that is due, each waits until its key is unlocked.
    for (const task of tasks) {
      if (at > state.now) dueAt(state, state.feeds.get(task.feed) as Feed, task, at);
      else retryDue(state, task);
    }
  }
}
