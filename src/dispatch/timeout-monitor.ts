import type { SchedulerLike } from 'rxjs';
import { debugging } from '#platform';
import type { LeaseId, Task, WorkerId } from '../base/contract/task.js';
import type { RunningLease } from '../base/wire/shared-lease-state.js';
import { DeadlineTimer } from './deadline-timer.js';
import type { PlanEvent } from './plan/model/events-and-commands.js';
import { taskOf } from './plan/model/leases.js';
import type { PlanView } from './plan/model/plan-state.js';
import { hasLeases } from './plan/model/running-totals.js';
import { timeoutError } from './task-errors.js';
import { scanTimeouts, timedWorkers } from './timeout-scan.js';

export interface TimeoutMonitorConfig {
  readonly clock: SchedulerLike;
  /**
   * Clock whose timers count only the time in which this thread could receive messages. Default: `clock`, as if it
   * always could.
   */
  readonly fair?: (SchedulerLike & { stoodStill(from: number, to: number): number }) | undefined;
  /** Returns the content of a worker's lease block, if it has one. */
  running(worker: WorkerId): readonly RunningLease[] | undefined;
  /** Terminates a worker by force; `lost` follows. */
  terminateWorker(worker: WorkerId, what: string): void;
}

/** The part of the dispatcher that the monitor uses. */
export interface TimeoutTarget {
  readonly state: PlanView;
  apply(event: PlanEvent): void;
  retryAfter(task: Task, thrown: unknown): number | undefined;
}

/** Reports attempts that exceed their time limit, and terminates workers that do not respond. */
export class TimeoutMonitor {
  private readonly deadlines: DeadlineTimer;
  /** Workers that looked stuck at the last check. */
  private suspected = new Set<WorkerId>();
  private readonly config: TimeoutMonitorConfig;
  private readonly ledger: TimeoutTarget;

  constructor(config: TimeoutMonitorConfig, ledger: TimeoutTarget) {
    this.config = config;
    this.ledger = ledger;
    this.deadlines = new DeadlineTimer(config.fair ?? config.clock, () => this.check());
  }

  /** Schedules a check at time `at`. */
  arm(at: number): void {
    this.deadlines.arm(at);
  }

  /** Fails an attempt that has exceeded its time limit. */
  private expire(worker: WorkerId, lease: LeaseId, ranMs: number, at: number): void {
    const { ledger } = this;
    const task = taskOf(ledger.state.workers.get(worker), lease);
    if (!task) return;
    const error = timeoutError(task);
    const retryAfterMs = ledger.retryAfter(task, error);
    ledger.apply({ type: 'timed-out', worker, lease, error, ranMs, retryAfterMs, at });
  }

  /** Cancels the timer if no worker holds a task. */
  disarmIfIdle(): void {
    if (!this.deadlines.isArmed || hasLeases(this.ledger.state)) return;
    this.deadlines.disarm();
    this.suspected.clear();
  }

  /** Checks all time limits. Returns when to check again. */
  private check(): number | undefined {
    const { config, ledger } = this;
    const at = config.clock.now();
    const { expired, unresponsive, nextAt } = scanTimeouts(
      timedWorkers(ledger.state),
      ledger.state.grace,
      (worker) => config.running(worker),
      at,
      (since) => config.fair?.stoodStill(since, at) ?? 0,
      () => config.fair && debugging?.suspends('timeout'),
    );
    for (const { worker, lease, ranMs } of expired) this.expire(worker, lease, ranMs, at);
    const before = this.suspected;
    this.suspected = new Set();
    for (const { worker, what } of unresponsive) {
      if (before.has(worker)) {
        ledger.apply({ type: 'worker-ending', worker });
        config.terminateWorker(worker, what);
      } else this.suspected.add(worker);
    }
    // Check once more before terminating: if it was this thread that was slow, their answers may still be waiting.
    return this.suspected.size > 0 ? at : nextAt;
  }
}
