import { warn } from '#platform';
import type { Task } from '../../../base/types/task.js';
import { MAX_DELAY_MS } from '../../../platform/option-rules.js';
import type { DispatchGate, StreamControl } from '../../../pool/extension.js';
import { type Evidence, falseAlarm, HEARTBEAT_MS, waitOf } from './crash-evidence.js';
import { type CrashFile, heartbeatTime } from './crash-file.js';

/** Tasks are watched if they are dispatched within this many ms, or before any task has settled. */
const WATCH_MS = 1_000;
/** Each crash divides the concurrency by this factor. Going straight to 1 would be too slow for a large pool. */
const CONCURRENCY_DIVISOR = 16;

/** What the watch needs of the run that it belongs to. */
export interface WatchRun {
  readonly control: StreamControl;
  /** Number of failed tasks that this run retries. They may come before those that were in flight at the crash. */
  readonly retried: number;
  /** Returns a name that identifies the task across runs. */
  nameOf(task: Task): string;
  createError(message: string): Error;
}

interface Batch {
  readonly isHeld: () => boolean;
  readonly tasks: readonly Task[];
  /** When it was dispatched, in ms of the pool's clock. */
  readonly at: number;
}

/**
 * Controls dispatch after a crash, to find the task that killed the process (see `crash-evidence.ts`). It records tasks
 * before they are sent, limits their concurrency, and fails a task that is proven to be the cause. It detaches once the
 * first tasks have settled.
 */
export class CrashWatch implements DispatchGate {
  private readonly run: WatchRun;
  private readonly file: CrashFile;
  private evidence: Evidence;
  /** Number of tasks that were in flight at the crash. */
  private readonly openAtCrash: number;
  /**
   * A task that runs this long has outlived the last run. It stops blocking other tasks, because it may be waiting for
   * them.
   */
  private readonly maxWaitMs: number;
  private batches: Batch[] = [];
  private poisonTasks: Task | undefined;
  private hasStarted = false;
  /** Number of watched batches that have settled. */
  private settled = 0;
  private isChanged = false;
  private now = 0;
  private slots = 0;
  private waitUntil = Number.NEGATIVE_INFINITY;
  private watchUntil: number | undefined;

  constructor(run: WatchRun, file: CrashFile, evidence: Evidence) {
    this.run = run;
    this.file = file;
    const isThrottled = evidence.throttledTasks > 0 || Object.keys(evidence.poisonTasks).length > 0;
    this.evidence = { ...evidence, throttledTasks: isThrottled ? evidence.throttledTasks + run.retried : 0 };
    this.openAtCrash = evidence.open;
    this.maxWaitMs = Math.min(MAX_DELAY_MS, WATCH_MS + 2 * Math.max(0, Date.now() - (evidence.startedAt ?? 0)));
  }

  review(now: number, slots: number, fail: (task: Task, cause: unknown) => boolean): void {
    this.now = now;
    this.slots = slots;
    const task = this.poisonTasks;
    this.poisonTasks = undefined;
    if (!task) return;
    const name = this.run.nameOf(task);
    const { poisonTasks, throttledTasks } = this.evidence;
    const error = this.run.createError(
      `${name} kills the whole process: it crashed ${poisonTasks[name]} times while only this task was running, even` +
        ' when the task was delayed. To run it again, use retryFailed (--retry-failed)',
    );
    if (!fail(task, error)) return;
    this.settled++;
    this.update({ throttledTasks: throttledTasks - 1 });
    // The failure is stored before the next task begins.
    this.waitUntil = now + HEARTBEAT_MS;
  }

  allowance(head: Task): number {
    const { suspect, poisonTasks, throttledTasks, trialAt } = this.evidence;
    if (suspect && trialAt === undefined) this.beginTrial(suspect.name, waitOf(suspect));
    if (this.now < this.waitUntil) return 0;
    if (throttledTasks <= 0) return Number.POSITIVE_INFINITY;
    if (this.batches.length >= this.concurrency) return 0;
    if (!Object.hasOwn(poisonTasks, this.run.nameOf(head))) return 1;
    this.poisonTasks = head;
    return 0;
  }

  leased(tasks: readonly Task[], isHeld: () => boolean): void {
    const isThrottled = this.evidence.throttledTasks > 0;
    if (!isThrottled) this.watchUntil ??= this.now + WATCH_MS;
    if (this.isOver) return;
    if (!this.hasStarted) this.update({ startedAt: Date.now() });
    this.hasStarted = true;
    this.batches.push({ isHeld, tasks, at: this.now });
    const isAlone = isThrottled && this.batches.length === 1;
    this.update({ alone: isAlone ? this.run.nameOf(tasks[0] as Task) : undefined, leasedAt: heartbeatTime() });
    this.save();
  }

  finish(): number | undefined {
    const { control } = this.run;
    const queued = control.queued();
    if (queued === undefined) return undefined;
    this.save();
    const { length } = this.batches;
    this.batches = this.batches.filter((batch) => this.keeps(batch));
    if (this.evidence.throttledTasks <= 0 && this.evidence.suspect) this.clearSuspect();
    // A task counts as running until its outcome is stored, which comes after this round. A huge result can also crash
    // the process.
    if (this.batches.length < length) control.wake();
    if (this.isOver && length === 0) this.detach();
    if (queued === 0) return undefined;
    if (this.poisonTasks) return this.now + HEARTBEAT_MS;
    if (this.now < this.waitUntil) return this.waitUntil;
    const [oldest] = this.batches;
    return oldest && this.evidence.throttledTasks > 0 ? oldest.at + this.maxWaitMs : undefined;
  }

  detach(): void {
    this.run.control.setGate(undefined);
  }

  private save(): void {
    if (!this.isChanged) return;
    const open = this.batches.reduce((sum, { tasks }) => sum + tasks.length, 0);
    this.file.write(this.hasStarted ? { ...this.evidence, open } : this.evidence);
    this.isChanged = false;
  }

  /** The reduced concurrency that applies during crash detection. */
  private get concurrency(): number {
    if (this.evidence.suspect) return 1;
    const max = this.settled < this.openAtCrash + this.run.retried ? this.openAtCrash : this.slots;
    return Math.max(1, Math.ceil(Math.min(max, this.slots) / CONCURRENCY_DIVISOR));
  }

  private get isOver(): boolean {
    return this.settled > 0 && this.now >= (this.watchUntil ?? Number.POSITIVE_INFINITY);
  }

  /** Returns whether a batch is still watched, and counts it if not. */
  private keeps({ isHeld, tasks, at }: Batch): boolean {
    const { throttledTasks, alone, suspect } = this.evidence;
    if (isHeld() && (throttledTasks <= 0 || this.now < at + this.maxWaitMs)) return true;
    this.update({ alone: undefined });
    if (this.run.control.awaitsRetry(tasks[0] as Task)) return false;
    this.settled++;
    this.update({ throttledTasks: Math.max(0, throttledTasks - 1) });
    if (suspect && alone === suspect.name) this.clearSuspect();
    return false;
  }

  private clearSuspect(): void {
    this.evidence = falseAlarm(this.evidence);
    this.file.stopHeartbeat();
  }

  private beginTrial(name: string, waitMs: number): void {
    this.waitUntil = this.now + waitMs;
    this.file.startHeartbeat();
    this.update({ trialAt: heartbeatTime() });
    warn(
      `${name} was the only running task when the process crashed. To test whether it was the cause, it will run again after ${Math.round(waitMs / 1000)} s. To skip this, delete ${this.file.path} before a run`,
    );
  }

  private update(change: Partial<Evidence>): void {
    this.evidence = { ...this.evidence, ...change };
    this.isChanged = true;
  }
}
