// Enforces the `timeout` of tasks, and the time that a worker has to stop an aborted one.

import { debugging } from '#platform';
import { CANCEL_GRACE_MS, DEFAULT_GRACE_MS } from '../options/rules.js';
import { lagCompensatedClock, wallClock } from '../platform/clocks.js';
import { elapsedMs, type RunningLease, tagOf } from '../protocol/leases.js';
import type { LeaseId, Task } from '../task.js';
import type { Policies } from './load-balancer.js';
import { retryOrFail } from './retries.js';
import type { DispatchState } from './state.js';
import { abort, canRerun, timeoutError } from './task-lifecycle.js';
import { TimerQueue } from './timers.js';
import { revoke } from './work-stealing.js';
import { type AbandonedLease, awaitsCredit, type WorkerLeases } from './worker-leases.js';

/** A function that cannot see an abort gets this long, because a short task ends sooner than a new worker starts. */
const UNABORTABLE_GRACE_MS = 20;
/** How often to check whether an aborted task has begun to delay other work, or to block its worker. */
const POLL_MS = 25;
const DEBUGGER_POLL_MS = 1_000;
/** Rounding can leave a remainder so small that the next check would come at the same time. */
const EPSILON_MS = 0.001;

/** What one check has found out about a worker. */
interface Inspection {
  readonly worker: WorkerLeases;
  /** The leases (task assignments) that it is running, by their tags in shared memory. Unknown without that. */
  readonly running: ReadonlyMap<number, RunningLease> | undefined;
  /** Whether one of its tasks that were not aborted may be running. */
  readonly hasLiveTasks: boolean;
}

/**
 * Fails attempts that exceed their timeout, and terminates workers that do not stop an aborted task. A responsive
 * worker with live tasks is retired instead, and terminated when the last of them has ended.
 */
export class Watchdog {
  private readonly state: DispatchState;
  private readonly policies: Policies;
  private readonly timer: TimerQueue;
  private readonly graceMs: number;
  private readonly cancelGraceMs: number;
  private readonly hasRealWorkers: boolean;
  /** The workers that were unresponsive at the last check. */
  private unresponsive = new Set<WorkerLeases>();
  private readonly terminatedForAbort = new WeakSet<WorkerLeases>();

  constructor(state: DispatchState, policies: Policies) {
    this.state = state;
    this.policies = policies;
    this.graceMs = state.options.gracePeriod ?? DEFAULT_GRACE_MS;
    this.cancelGraceMs = state.options.gracePeriod ?? CANCEL_GRACE_MS;
    this.hasRealWorkers = state.clock === wallClock;
    this.timer = new TimerQueue(this.hasRealWorkers ? lagCompensatedClock : state.clock, () =>
      state.post(() => this.check()),
    );
  }

  /** Whether a worker is terminated because of an abandoned attempt, whose answer may still arrive before its exit. */
  hasTerminatedForAbort(worker: WorkerLeases): boolean {
    return this.terminatedForAbort.has(worker);
  }

  /** Sets the timer for the next check. */
  arm(isIdle: boolean): void {
    if (isIdle) this.state.checkTimeoutsAt = Infinity;
    this.timer.arm(this.state.checkTimeoutsAt, isIdle);
  }

  private check(): void {
    const { state, unresponsive } = this;
    state.checkTimeoutsAt = Infinity;
    this.unresponsive = new Set();
    for (const worker of state.workers) {
      const violation = worker.load > 0 && worker.phase !== 'terminating' && this.checkWorker(worker);
      if (!violation) continue;
      if (unresponsive.has(worker)) {
        worker.leaveService('terminating');
        if (worker.abandoned.size > 0) this.terminatedForAbort.add(worker);
        state.effects.push(() => worker.port.terminate(`was forcibly terminated: ${violation}`));
      } else {
        // If it was the main thread that was slow, the answer is waiting, and is received before a second check.
        this.unresponsive.add(worker);
        state.checkTimeoutsBy(state.now);
      }
    }
  }

  /** Returns why the worker must be terminated, if it must. */
  private checkWorker(worker: WorkerLeases): string | undefined {
    const inspection = inspect(this.state, worker);
    const { running } = inspection;
    let violation: string | undefined;
    for (const [lease, abandoned] of worker.abandoned) violation ??= this.checkAbandoned(inspection, lease, abandoned);
    for (const task of [...worker.tasks]) {
      if (violation || task.timeout === undefined) continue;
      const started = findLease(running, task.lease);
      if (running && !started) violation = this.checkUnstarted(inspection, task, task.timeout);
      else this.checkTimeout(worker, task, task.timeout, started);
    }
    return violation;
  }

  /** If a worker runs nothing and yet does not start a task, something else blocks its thread. */
  private checkUnstarted({ worker, running }: Inspection, task: Task, timeout: number): string | undefined {
    this.checkAgainIn(timeout);
    if (running?.size) return undefined;
    const limit = Math.max(timeout, this.graceMs);
    const leftMs = this.timeLeftUnlessDebugging(limit, Math.max(task.leasedAt, worker.activity.lastFrameAt));
    if (leftMs === 0) return `it did not start a task within ${limit} ms`;
    this.checkAgainIn(leftMs);
    return undefined;
  }

  /** Ends an attempt that has exceeded its timeout. */
  private checkTimeout(worker: WorkerLeases, task: Task, timeout: number, started: RunningLease | undefined): void {
    const { state } = this;
    const runTime = this.runTime(task.leasedAt, started);
    // The clock of a task stops while it waits for credit.
    if (started?.waitsAfterMs !== undefined && runTime < timeout) return this.checkAgainIn(Math.max(10, timeout / 8));
    const leftMs = this.timeLeftUnlessDebugging(timeout, state.now - runTime);
    if (leftMs > 0) return this.checkAgainIn(leftMs);
    const error = timeoutError(task, this.state);
    abort(state, worker, [task], 'timeout', error);
    retryOrFail(state, task, error, error, runTime);
  }

  /** Returns why the worker of an aborted task must be terminated, if it must. Otherwise, it may retire the worker. */
  private checkAbandoned(inspection: Inspection, lease: LeaseId, abandoned: AbandonedLease): string | undefined {
    const { state, graceMs, cancelGraceMs } = this;
    const { worker, running, hasLiveTasks } = inspection;
    const { task, leasedAt, at, cause } = abandoned;
    const isCancelled = cause === 'cancel';
    const isQueued = isQueuedInWorker(inspection, lease, state.concurrency);
    if (isQueued || isCancelled) this.checkAgainIn(POLL_MS);
    // The worker will skip this task when it reaches it, and the tasks ahead of it have their own timeouts.
    if (isQueued) return undefined;
    const started = findLease(running, lease);
    const mayBeRunning = started !== undefined || !running;
    // Without shared memory, it has started at the latest when the task before it ended.
    const startedAt =
      !running && state.concurrency === 1 ? worker.activity.activeAt : state.now - this.runTime(leasedAt, started);
    // Only running tasks are marked in shared memory, and one that started later may block before the frame arrives.
    if (started && startedAt > at) worker.port.send({ type: 'abort', leases: [lease], reason: abandoned.reason });
    const since = Math.max(at, mayBeRunning ? startedAt : worker.activity.lastFrameAt);

    let missed = this.missed(isCancelled ? state.options.stopTimeout : graceMs, since);
    if (mayBeRunning && isCancelled && task.timeout !== undefined)
      missed ??= this.missed(graceMs, startedAt, task.timeout);
    // A live task may compute for a moment, however short the grace period is. A longer one is of no use to a function
    // that cannot see the abort.
    const patienceMs = Math.max(worker.ignoresAbort ? 0 : graceMs, DEFAULT_GRACE_MS);
    if (hasLiveTasks && this.respondsWithin(patienceMs, worker)) {
      if (missed) this.retire(worker);
      // The consumers of paused tasks may be waiting for the very work that this worker holds up.
      const isPaused = worker.tasks.every(awaitsCredit) && this.timeLeft(patienceMs, worker.activity.emittedAt) === 0;
      return isPaused && (isKeyAwaited(state, task) || this.policies.spares.areLacking) ? missed : undefined;
    }
    // The shorter limits are not worth failing another task.
    if (missed || !mayBeRunning || !worker.tasks.every(canRerun)) return missed;
    const cannotStop = started && !worker.canAbort(lease);
    if (cannotStop && this.missed(UNABORTABLE_GRACE_MS, since)) return 'its task was aborted';
    // Without shared memory, a busy solver cannot see the abort, and would take a core from the pool that follows.
    if (!running && this.hasRealWorkers && state.control.isStopping && !this.respondsWithin(cancelGraceMs, worker))
      return tooSlowToStop(cancelGraceMs);
    return isCancelled && this.delaysWork(task, inspection) ? this.missed(cancelGraceMs, since) : undefined;
  }

  /** Returns the reason for a termination if a grace period is over. It begins `delayMs` after `since`. */
  private missed(graceMs: number, since: number, delayMs = 0): string | undefined {
    const leftMs = this.timeLeft(delayMs + graceMs, since);
    if (leftMs > 0) this.checkAgainIn(leftMs);
    return leftMs > 0 ? undefined : tooSlowToStop(graceMs);
  }

  private retire(worker: WorkerLeases): void {
    if (worker.phase === 'stuck') return;
    worker.leaveService('stuck');
    revoke(this.state, worker, worker.load);
    this.state.effects.push(() => worker.port.replace());
  }

  /** Whether a task waits for any worker, in this worker, or for the key of the cancelled task. */
  private delaysWork(cancelled: Task, { worker, running }: Inspection): boolean {
    const { limiter, retries } = this.policies;
    const hasUnstarted = worker.tasks.some(({ lease }) => !findLease(running, lease));
    return limiter.admitsTask || retries.hasParked || hasUnstarted || isKeyAwaited(this.state, cancelled);
  }

  /** Keeps pinging a worker. Returns false once it has left a ping unanswered for `ms`. */
  private respondsWithin(ms: number, worker: WorkerLeases): boolean {
    if (worker.activity.pingedAt === undefined) worker.port.send({ type: 'ping' });
    worker.activity.onPinged(worker.activity.pingedAt ?? this.state.now);
    this.checkAgainIn(POLL_MS);
    return this.timeLeft(Math.max(ms, POLL_MS), worker.activity.pingedAt as number) > 0;
  }

  /** Without shared memory, a task counts as started when it was sent. */
  private runTime(leasedAt: number, started: RunningLease | undefined): number {
    const { now } = this.state;
    return started ? (started.waitsAfterMs ?? elapsedMs(started, now)) : now - leasedAt;
  }

  /**
   * Returns how much remains of `ms`; 0 if they have elapsed. Time in which the main thread was blocked does not count,
   * because the whole machine may have been suspended.
   */
  private timeLeft(ms: number, since: number): number {
    const { now } = this.state;
    const left = since + ms - now + (this.hasRealWorkers ? lagCompensatedClock.blockedTime(since, now) : 0);
    return left < EPSILON_MS ? 0 : left;
  }

  /** Like `timeLeft`, but the time does not run out while a debugger is attached. */
  private timeLeftUnlessDebugging(ms: number, since: number): number {
    const left = this.timeLeft(ms, since);
    return left === 0 && this.hasRealWorkers && debugging?.tryExtend('timeout') ? DEBUGGER_POLL_MS : left;
  }

  private checkAgainIn(ms: number): void {
    this.state.checkTimeoutsBy(this.state.now + ms);
  }
}

function inspect({ concurrency }: DispatchState, worker: WorkerLeases): Inspection {
  // A worker sends an outcome before it frees the slot, so one that freezes in between still shows that lease.
  const open = new Set([...worker.tasks.map(({ lease }) => lease), ...worker.abandoned.keys()].map(tagOf));
  const leases = worker.port.running()?.filter(({ tag }) => open.has(tag));
  const running = leases && new Map(leases.map((lease) => [lease.tag, lease]));
  const hasLiveTasks = worker.tasks.some(({ lease }) => (running ? findLease(running, lease) : concurrency > 1));
  return { worker, running, hasLiveTasks };
}

/** Whether the retry of an aborted task, or another task, waits for the key that it holds. */
function isKeyAwaited({ streams }: DispatchState, task: Task): boolean {
  const stream = streams.get(task.streamId);
  return stream?.parked.get(task)?.reason === 'key' || stream?.queue.awaitsKey?.(task.key) === true;
}

const findLease = (running: Inspection['running'], lease: LeaseId): RunningLease | undefined =>
  running?.get(tagOf(lease));

/** Whether a lease waits in its worker behind others. */
function isQueuedInWorker({ worker, running }: Inspection, lease: LeaseId, concurrency: number): boolean {
  if (running) return running.size > 0 && !findLease(running, lease);
  return (worker.tasks[concurrency - 1]?.lease ?? Infinity) < lease;
}

const tooSlowToStop = (ms: number): string => `it did not stop an aborted task within ${ms} ms`;
