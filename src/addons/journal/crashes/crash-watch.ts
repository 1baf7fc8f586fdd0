import { warn } from '#platform';
import type { Task } from '../../../base/types/task.js';
import { MAX_DELAY_MS } from '../../../platform/option-rules.js';
import type { DispatchGate, StreamControl } from '../../../pool/extension.js';
import { BEAT_MS, type Evidence, falseAlarm, waitOf } from './crash-evidence.js';
import { beatTime, type CrashFile } from './crash-file.js';

/** Tasks are watched if they are dispatched within this many ms, or before any task has settled. */
const WATCH_MS = 1_000;
/** Each crash divides the concurrency by this factor. Going straight to 1 would be too slow for a large pool. */
const NARROWING = 16;

/** What the watch needs of the run that it belongs to. */
export interface WatchRun {
  readonly control: StreamControl;
  /** Number of failed tasks that this run retries. They may come before those that were in flight at the crash. */
  readonly retried: number;
  /** Returns a name that identifies the task across runs. */
  nameOf(task: Task): string;
  problem(message: string): Error;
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
  private guilty: Task | undefined;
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
    const isCareful = evidence.careful > 0 || Object.keys(evidence.guilty).length > 0;
    this.evidence = { ...evidence, careful: isCareful ? evidence.careful + run.retried : 0 };
    this.openAtCrash = evidence.open;
    this.maxWaitMs = Math.min(MAX_DELAY_MS, WATCH_MS + 2 * Math.max(0, Date.now() - (evidence.beganAt ?? 0)));
  }

  review(now: number, slots: number, fail: (task: Task, cause: unknown) => boolean): void {
    this.now = now;
    this.slots = slots;
    const task = this.guilty;
    this.guilty = undefined;
    if (!task) return;
    const name = this.run.nameOf(task);
    const { guilty, careful } = this.evidence;
    const error = this.run.problem(
      `${name} kills the whole process: it crashed ${guilty[name]} times while only this task was running, even` +
        ' when the task was delayed. To run it again, use retryFailed (--retry-failed)',
    );
    if (!fail(task, error)) return;
    this.settled++;
    this.note({ careful: careful - 1 });
    // The failure is stored before the next task begins.
    this.waitUntil = now + BEAT_MS;
  }

  allowance(head: Task): number {
    const { suspect, guilty, careful, trialAt } = this.evidence;
    if (suspect && trialAt === undefined) this.beginTrial(suspect.name, waitOf(suspect));
    if (this.now < this.waitUntil) return 0;
    if (careful <= 0) return Number.POSITIVE_INFINITY;
    if (this.batches.length >= this.width) return 0;
    if (!Object.hasOwn(guilty, this.run.nameOf(head))) return 1;
    this.guilty = head;
    return 0;
  }

  leased(tasks: readonly Task[], isHeld: () => boolean): void {
    const isCareful = this.evidence.careful > 0;
    if (!isCareful) this.watchUntil ??= this.now + WATCH_MS;
    if (this.isOver) return;
    if (!this.hasStarted) this.note({ beganAt: Date.now() });
    this.hasStarted = true;
    this.batches.push({ isHeld, tasks, at: this.now });
    const isAlone = isCareful && this.batches.length === 1;
    this.note({ alone: isAlone ? this.run.nameOf(tasks[0] as Task) : undefined, leasedAt: beatTime() });
    this.save();
  }

  finish(): number | undefined {
    const { control } = this.run;
    const queued = control.queued();
    if (queued === undefined) return undefined;
    this.save();
    const { length } = this.batches;
    this.batches = this.batches.filter((batch) => this.keeps(batch));
    if (this.evidence.careful <= 0 && this.evidence.suspect) this.acquit();
    // A task counts as running until its outcome is stored, which comes after this round. A huge result can also crash
    // the process.
    if (this.batches.length < length) control.wake();
    if (this.isOver && length === 0) this.leave();
    if (queued === 0) return undefined;
    if (this.guilty) return this.now + BEAT_MS;
    if (this.now < this.waitUntil) return this.waitUntil;
    const [oldest] = this.batches;
    return oldest && this.evidence.careful > 0 ? oldest.at + this.maxWaitMs : undefined;
  }

  leave(): void {
    this.run.control.setGate(undefined);
  }

  private save(): void {
    if (!this.isChanged) return;
    const open = this.batches.reduce((sum, { tasks }) => sum + tasks.length, 0);
    this.file.write(this.hasStarted ? { ...this.evidence, open } : this.evidence);
    this.isChanged = false;
  }

  /** The reduced concurrency that applies during crash detection. */
  private get width(): number {
    if (this.evidence.suspect) return 1;
    const most = this.settled < this.openAtCrash + this.run.retried ? this.openAtCrash : this.slots;
    return Math.max(1, Math.ceil(Math.min(most, this.slots) / NARROWING));
  }

  private get isOver(): boolean {
    return this.settled > 0 && this.now >= (this.watchUntil ?? Number.POSITIVE_INFINITY);
  }

  /** Returns whether a batch is still watched, and counts it if not. */
  private keeps({ isHeld, tasks, at }: Batch): boolean {
    const { careful, alone, suspect } = this.evidence;
    if (isHeld() && (careful <= 0 || this.now < at + this.maxWaitMs)) return true;
    this.note({ alone: undefined });
    if (this.run.control.awaitsRetry(tasks[0] as Task)) return false;
    this.settled++;
    this.note({ careful: Math.max(0, careful - 1) });
    if (suspect && alone === suspect.name) this.acquit();
    return false;
  }

  private acquit(): void {
    this.evidence = falseAlarm(this.evidence);
    this.file.stopBeats();
  }

  private beginTrial(name: string, waitMs: number): void {
    this.waitUntil = this.now + waitMs;
    this.file.startBeats();
    this.note({ trialAt: beatTime() });
    warn(
      `${name} ran alone when the process ended. To see whether it was the cause, it runs again after a pause of ${Math.round(waitMs / 1000)} s. To skip this, delete ${this.file.path} before a run`,
    );
  }

  private note(change: Partial<Evidence>): void {
    this.evidence = { ...this.evidence, ...change };
    this.isChanged = true;
  }
}
