import { pauseTimer, resumeTimer } from '../lease-state-writer.js';
import type { RunningTask } from '../task-context.js';
import { discardResult } from '../transfer.js';

/** Streams the results of one task to the pool, and tracks its credit (the number of results that the pool allows). */
export abstract class ResultEmitter {
  /** While the task is `waiting` for credit, its timeout does not run. */
  protected state: 'running' | 'waiting' | 'ended' = 'running';
  /** The total number of results that the pool has allowed. */
  protected allowed: number;
  protected sent = 0;
  protected readonly task: RunningTask;
  /** Results that an earlier attempt has delivered. They need no credit. */
  private toSkip: number;
  private waitingSince = 0;
  private waitedMs = 0;

  constructor(task: RunningTask) {
    this.task = task;
    this.allowed = task.frame.credit;
    this.toSkip = task.skip;
  }

  abstract start(): void;

  /** Raises the credit to a total of `until` results. */
  allow(until: number): void {
    if (until <= this.allowed || this.state === 'ended') return;
    this.allowed = until;
    this.onCredit();
  }

  /** Closes the source and then fails the task, unless it has already ended. */
  abort(reason: unknown): void {
    if (this.state === 'ended') return;
    this.state = 'ended';
    this.closeSource(() => this.task.worker.finish(this.task, { error: reason }));
  }

  protected abstract onCredit(): void;

  protected abstract closeSource(onClosed: () => void): void;

  /** Sends a result. One that cannot be cloned aborts the task. */
  protected send(result: unknown): void {
    try {
      if (this.toSkip-- > 0) discardResult(result);
      else this.task.worker.sendPart(this.task, this.sent++, result);
    } catch (error) {
      this.abort(error);
    }
  }

  protected finish(failure?: { readonly error: unknown }): void {
    const { task } = this;
    if (this.state === 'ended') return failure && task.worker.health.inspect(task.lease, failure.error);
    this.state = 'ended';
    task.worker.finish(task, failure);
  }

  protected beginWaiting(): void {
    const { worker, slot, startedAt } = this.task;
    this.state = 'waiting';
    this.waitingSince = worker.env.now();
    pauseTimer(worker.block, slot, this.waitingSince - startedAt - this.waitedMs);
    worker.leaseFile?.save();
  }

  protected endWaiting(): void {
    const { worker, slot } = this.task;
    this.state = 'running';
    // The lease block holds whole milliseconds and most waits are shorter, so their sum is rounded instead of each.
    const before = Math.ceil(this.waitedMs);
    this.waitedMs += worker.env.now() - this.waitingSince;
    resumeTimer(worker.block, slot, Math.ceil(this.waitedMs) - before);
    worker.leaseFile?.save();
  }
}
