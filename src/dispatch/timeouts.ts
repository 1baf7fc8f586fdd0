import { debugging } from '#platform';
import { DEFAULT_GRACE_MS } from '../options/rules.js';
import { lagCompensatedClock, wallClock } from '../platform/clocks.js';
import { elapsedMs, type RunningLease, tagOf } from '../protocol/leases.js';
import type { LeaseId, Task } from '../task.js';
import { retryOrFail } from './retries.js';
import type { DispatchState } from './state.js';
import { abort, canRerun, timeoutError } from './task-lifecycle.js';
import { TimerQueue } from './timers.js';
import { NO_KEY } from './types.js';
import type { AbandonedLease, WorkerLeases } from './worker-leases.js';

/** The default `gracePeriod` for a cancelled task that delays other work. */
const CANCEL_GRACE_MS = 250;
/** A function that cannot see an abort gets this long, because a short task ends sooner than a new worker starts. */
const UNABORTABLE_GRACE_MS = 20;
/** How often to check whether a cancelled task has begun to delay other work. */
const POLL_MS = 25;
const DEBUGGER_POLL_MS = 1_000;
/** Rounding can leave a remainder so small that the next check would come at the same time. */
const EPSILON_MS = 0.001;

/**
 * The leases (task assignments) that a worker is running, by their tags in shared memory. They are unknown without
 * shared memory.
 */
type Running = ReadonlyMap<number, RunningLease> | undefined;

const findLease = (running: Running, lease: LeaseId): RunningLease | undefined => running?.get(tagOf(lease));

/** What terminating a worker would mean for its tasks that were not aborted. */
interface OtherTasks {
  readonly canRerun: boolean;
  readonly hasUnstarted: boolean;
  /** The highest lease that may be running. */
  readonly lastStarted: LeaseId | undefined;
}

function otherTasks(state: DispatchState, { tasks }: WorkerLeases, running: Running): OtherTasks {
  const started = tasks.filter(({ lease }) => (running ? findLease(running, lease) : state.concurrency > 1));
  return {
    canRerun: tasks.every(canRerun),
    hasUnstarted: tasks.some(({ lease }) => !findLease(running, lease)),
    lastStarted: started.at(-1)?.lease,
  };
}

/** Fails attempts that exceed their timeout, and terminates workers that do not stop an aborted task. */
export class Watchdog {
  private readonly state: DispatchState;
  private readonly timer: TimerQueue;
  private readonly graceMs: number;
  private readonly cancelGraceMs: number;
  private readonly hasRealWorkers: boolean;
  /** The workers that were unresponsive at the last check. */
  private unresponsive = new Set<WorkerLeases>();

  constructor(state: DispatchState) {
    this.state = state;
    this.graceMs = state.options.gracePeriod ?? DEFAULT_GRACE_MS;
    this.cancelGraceMs = state.options.gracePeriod ?? CANCEL_GRACE_MS;
    this.hasRealWorkers = state.clock === wallClock;
    this.timer = new TimerQueue(this.hasRealWorkers ? lagCompensatedClock : state.clock, () =>
      state.post(() => this.check()),
    );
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
        worker.phase = 'terminating';
        state.effects.push(() => state.control.terminateWorker(worker.id, `was forcibly terminated: ${violation}`));
      } else {
        // If it was the main thread that was slow, the answer is waiting, and is received before a second check.
        this.unresponsive.add(worker);
        state.checkTimeoutsBy(state.now);
      }
    }
  }

  /** Returns why the worker must be terminated, if it must. */
  private checkWorker(worker: WorkerLeases): string | undefined {
    const leases = this.state.control.running(worker.id);
    const running = leases && new Map(leases.map((lease) => [lease.tag, lease]));
    const others = otherTasks(this.state, worker, running);
    let violation: string | undefined;
    for (const [lease, abandoned] of worker.abandoned)
      violation ??= this.checkAbandoned(worker, lease, abandoned, running, others);
    for (const task of [...worker.tasks])
      if (task.timeout !== undefined) violation ??= this.checkTask(worker, task, task.timeout, running);
    return violation;
  }

  private checkTask(worker: WorkerLeases, task: Task, timeout: number, running: Running): string | undefined {
    const { state } = this;
    const started = findLease(running, task.lease);
    if (running && !started) {
      state.checkTimeoutsBy(state.now + timeout);
      // If the worker runs nothing and yet does not start the task, something else blocks its thread.
      const limit = Math.max(timeout, this.graceMs);
      const isStarved = running.size === 0 && this.hasElapsed(limit, Math.max(task.leasedAt, worker.lastFrameAt));
      return isStarved && !this.isDebugging() ? `it did not start a task within ${limit} ms` : undefined;
    }
    const runTime = this.runTime(task.leasedAt, started);
    // The clock of a task stops while it waits for credit.
    if (started?.waitsAfterMs !== undefined && runTime < timeout)
      state.checkTimeoutsBy(state.now + Math.max(10, timeout / 8));
    else if (this.hasElapsed(timeout, state.now - runTime) && !this.isDebugging()) {
      const error = timeoutError(task);
      abort(state, worker, [task], 'timeout', error);
      retryOrFail(state, task, error, error, runTime);
    }
    return undefined;
  }

  private checkAbandoned(
    worker: WorkerLeases,
    lease: LeaseId,
    { task, leasedAt, at, cause }: AbandonedLease,
    running: Running,
    others: OtherTasks,
  ): string | undefined {
    const { state, graceMs, cancelGraceMs } = this;
    const started = findLease(running, lease);
    const isQueued = running
      ? !started && running.size > 0
      : (worker.tasks[state.concurrency - 1]?.lease ?? Infinity) < lease;
    if (isQueued || cause === 'cancel') state.checkTimeoutsBy(state.now + POLL_MS);
    // The worker will skip this task when it reaches it, and the tasks ahead of it have their own timeouts.
    if (isQueued) return undefined;

    // Without shared memory, it has started at the latest when the task before it ended.
    const runTime = !running && state.concurrency === 1 ? state.now - worker.activeAt : this.runTime(leasedAt, started);
    const isRunning = started !== undefined || !running;
    const since = Math.max(at, isRunning ? state.now - runTime : worker.lastFrameAt);
    const overdue = (ms: number): string => `it did not stop an aborted task within ${ms} ms`;
    const limit = cause === 'cancel' ? state.options.stopTimeout : graceMs;
    if (this.hasElapsed(limit, since)) return overdue(limit);
    if (!isRunning) return undefined;
    if (
      cause === 'cancel' &&
      task.timeout !== undefined &&
      this.hasElapsed(task.timeout + graceMs, state.now - runTime)
    )
      return overdue(graceMs);

    // The shorter limits are not worth failing another task.
    if (!others.canRerun) return undefined;
    const isUnabortable = started && worker.ignoresAbort && !worker.closable.has(lease);
    if (isUnabortable && this.hasElapsed(UNABORTABLE_GRACE_MS, since)) return 'its task was aborted';
    // Without shared memory, a busy solver cannot see the abort, and would take a core from the pool that follows.
    if (!running && this.hasRealWorkers && state.control.isStopping && this.ignoresPing(worker, cancelGraceMs))
      return overdue(cancelGraceMs);
    const blocksOtherTasks =
      cause === 'cancel' && this.delaysWork(task, others) && this.isBlocked(worker, lease, running, others);
    return blocksOtherTasks && this.hasElapsed(cancelGraceMs, since) ? overdue(cancelGraceMs) : undefined;
  }

  /** Whether a task waits for any worker, in this worker, or for the key of the cancelled task. */
  private delaysWork(cancelled: Task, others: OtherTasks): boolean {
    const { state } = this;
    return (
      state.hasWaitingTask ||
      state.retryQueues.size > 0 ||
      others.hasUnstarted ||
      (cancelled.key !== NO_KEY && state.streams.get(cancelled.streamId)?.queue.awaitsKey?.(cancelled.key) === true)
    );
  }

  /** Terminating a worker repeats its other running tasks. So it must have none, or its event loop must be blocked. */
  private isBlocked(worker: WorkerLeases, cancelled: LeaseId, running: Running, { lastStarted }: OtherTasks): boolean {
    if (lastStarted === undefined) return true;
    // A task that has started later may be the one that blocks, so it gets more time to finish.
    return this.ignoresPing(worker, running && lastStarted > cancelled ? this.graceMs : this.cancelGraceMs);
  }

  private ignoresPing(worker: WorkerLeases, graceMs: number): boolean {
    const { state } = this;
    if (worker.pingedAt === undefined) {
      worker.pingedAt = state.now;
      state.control.send(worker.id, { type: 'return', count: 0 });
    }
    return this.hasElapsed(Math.max(graceMs, POLL_MS), worker.pingedAt);
  }

  /** Without shared memory, a task counts as started when it was sent. */
  private runTime(leasedAt: number, started: RunningLease | undefined): number {
    const { now } = this.state;
    return started ? (started.waitsAfterMs ?? elapsedMs(started, now)) : now - leasedAt;
  }

  /**
   * Schedules another check if the time has not elapsed. Time in which the main thread was blocked does not count,
   * because the whole machine may have been suspended.
   */
  private hasElapsed(ms: number, since: number): boolean {
    const { state } = this;
    const left = since + ms - state.now + (this.hasRealWorkers ? lagCompensatedClock.blockedTime(since, state.now) : 0);
    if (left >= EPSILON_MS) state.checkTimeoutsBy(state.now + left);
    return left < EPSILON_MS;
  }

  private isDebugging(): boolean {
    const isAttached = this.hasRealWorkers && debugging?.suspends('timeout') === true;
    if (isAttached) this.state.checkTimeoutsBy(this.state.now + DEBUGGER_POLL_MS);
    return isAttached;
  }
}
