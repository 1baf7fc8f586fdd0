import type { LeaseId, Task, WorkerId } from '../base/contract/task.js';
import { elapsedMs, type RunningLease, tagOf } from '../base/wire/shared-lease-state.js';
import { ABANDONED, type Abandonment, type PlanView } from './plan/model/plan-state.js';

/** What the time limits need to know of a task. */
export type TimedTask = Pick<Task, 'timeout' | 'leasedAt'>;

/** What they need to know of a worker: see `WorkerLedger`. */
export interface TimedWorker<T extends TimedTask = TimedTask> {
  readonly id: WorkerId;
  readonly openLeases: readonly (T | typeof ABANDONED | undefined)[];
  readonly firstOpenLease: LeaseId;
  readonly abandoned: ReadonlyMap<LeaseId, Abandonment>;
  readonly lastAnswerAt: number;
}

/** Returns the workers of a plan whose time limits count. */
export function timedWorkers(state: PlanView): TimedWorker<Task>[] {
  return [...state.workers.values()].filter(({ unanswered, isTerminating }) => unanswered > 0 && !isTerminating);
}

/** What a check of all time limits has found. */
export interface TimeoutScanResult<T extends TimedTask = Task> {
  /** Attempts that have reached their time limit. */
  readonly expired: {
    readonly worker: WorkerId;
    readonly lease: LeaseId;
    readonly task: T;
    readonly ranMs: number;
  }[];
  /** Workers that must be terminated by force, and the reason in words. */
  readonly unresponsive: { readonly worker: WorkerId; readonly what: string }[];
  /** When to check again; undefined if nothing has a time limit. */
  readonly nextAt: number | undefined;
}

/**
 * Checks every lease that has a time limit.
 *
 * `running` returns the content of a worker's lease block, or undefined if there is none. `stoodStill` returns for how
 * many ms since a given time this thread could not receive messages. That time does not count against a worker, because
 * the whole machine may have stood still. `isSuspended` is asked when a time limit is over: if it says so, the limit waits.
 */
export function scanTimeouts<T extends TimedTask>(
  workers: readonly TimedWorker<T>[],
  grace: number,
  running: (worker: WorkerId) => readonly RunningLease[] | undefined,
  now: number,
  stoodStill: (since: number) => number = () => 0,
  isSuspended: () => boolean | undefined = () => false,
): TimeoutScanResult<T> {
  const scan = new TimeoutScan<T>(now, grace, stoodStill, isSuspended);
  for (const worker of workers) scan.scanWorker(worker, running(worker.id));
  return scan;
}

/** Times that differ by less, in ms, are the same. */
const MIN_MS = 0.001;
/** Time between two looks at a limit that is suspended, in ms. */
const SUSPENDED_MS = 1_000;

class TimeoutScan<T extends TimedTask> implements TimeoutScanResult<T> {
  readonly expired: { worker: WorkerId; lease: LeaseId; task: T; ranMs: number }[] = [];
  readonly unresponsive: { worker: WorkerId; what: string }[] = [];
  nextAt: number | undefined;
  private readonly now: number;
  private readonly grace: number;
  private readonly stoodStill: (since: number) => number;
  private readonly isSuspended: () => boolean | undefined;

  constructor(
    now: number,
    grace: number,
    stoodStill: (since: number) => number,
    isSuspended: () => boolean | undefined,
  ) {
    this.isSuspended = isSuspended;
    this.now = now;
    this.grace = grace;
    this.stoodStill = stoodStill;
  }

  private remainingMs(since: number, limit: number): number {
    const left = limit - (this.now - since - this.stoodStill(since));
    // Rounding leaves a remainder so small that the next check would come at the same time.
    return left < MIN_MS ? 0 : left;
  }

  scanWorker(worker: TimedWorker<T>, running: readonly RunningLease[] | undefined): void {
    const before = this.unresponsive.length;
    worker.openLeases.forEach((entry, at) => {
      if (entry === undefined || this.unresponsive.length > before) return;
      const lease = worker.firstOpenLease + at;
      const runningLease = running?.find(({ tag }) => tag === tagOf(lease));
      if (entry === ABANDONED) this.scanAbandoned(worker, lease, running, runningLease);
      else if (entry.timeout === undefined) return;
      // Without a lease block, a task counts as started when it was handed out.
      else if (!running) this.scanTask(worker, lease, entry, entry.timeout, this.now - entry.leasedAt);
      else if (runningLease?.waitsAfterMs !== undefined)
        this.scanWaiting(worker, lease, entry, entry.timeout, runningLease.waitsAfterMs);
      else if (runningLease) this.scanTask(worker, lease, entry, entry.timeout, elapsedMs(runningLease, this.now));
      else if (running.length > 0) this.checkAgainAt(this.now + entry.timeout);
      else this.scanStarved(worker, entry, entry.timeout);
    });
  }

  private scanTask(worker: TimedWorker<T>, lease: LeaseId, task: T, timeout: number, ranMs: number): void {
    const left = this.remainingMs(this.now - ranMs, timeout);
    if (left > 0) this.checkAgainAt(this.now + left);
    else if (this.isSuspended()) this.checkAgainAt(this.now + SUSPENDED_MS);
    else this.expired.push({ worker: worker.id, lease, task, ranMs });
  }

  /** Handles a task that waits for credit. If its worker shares a processor with this thread, every check finds it so. */
  private scanWaiting(worker: TimedWorker<T>, lease: LeaseId, task: T, timeout: number, ranMs: number): void {
    if (ranMs < timeout) this.checkAgainAt(this.now + Math.max(10, timeout / 8));
    else this.scanTask(worker, lease, task, timeout, ranMs);
  }

  /**
   * Handles a task that its worker does not start although it runs nothing: something else blocks its thread. The worker
   * gets at least the grace period, because on a busy machine a thread may wait longer for a processor than a short task takes.
   */
  private scanStarved(worker: TimedWorker<T>, task: T, timeout: number): void {
    const limit = Math.max(timeout, this.grace);
    const left = this.remainingMs(Math.max(task.leasedAt, worker.lastAnswerAt), limit);
    // If it starts now, it can reach its own time limit before that.
    if (left > 0) return this.checkAgainAt(this.now + Math.min(left, timeout));
    if (this.isSuspended()) return this.checkAgainAt(this.now + SUSPENDED_MS);
    this.unresponsive.push({
      worker: worker.id,
      what: `was ended by force: it did not begin a task within ${limit} ms`,
    });
  }

  private scanAbandoned(
    worker: TimedWorker<T>,
    lease: LeaseId,
    running: readonly RunningLease[] | undefined,
    runningLease: RunningLease | undefined,
  ): void {
    const abandonment = worker.abandoned.get(lease);
    if (!abandonment) return;
    // A lease that waits behind others is given up in its turn. The tasks before it have limits of their own.
    if (!runningLease && running && running.length > 0)
      return this.checkAgainAt(this.now + Math.max(1, abandonment.graceMs));
    const lastActivityAt = runningLease
      ? this.now - elapsedMs(runningLease, this.now)
      : running
        ? worker.lastAnswerAt
        : abandonment.at;
    const left = this.remainingMs(Math.max(abandonment.at, lastActivityAt), abandonment.graceMs);
    if (left > 0) return this.checkAgainAt(this.now + left);
    this.unresponsive.push({
      worker: worker.id,
      what: `was ended by force: it did not give up a task within ${abandonment.graceMs} ms`,
    });
  }

  private checkAgainAt(at: number): void {
    if (this.nextAt === undefined || at < this.nextAt) this.nextAt = at;
  }
}
