import { Heap } from '../../../base/collections/heap.js';
import { describeThrown } from '../../../base/errors/describe-thrown.js';
import { originalError } from '../../../base/errors/original-error.js';
import type { FailedAttempt } from '../../../base/types/outcome.js';
import type { Phase } from '../../../base/types/pool-status.js';
import type { Task } from '../../../base/types/task.js';
import type { Attempt, AttemptEnd, RunEvents } from './attempt-observer.js';
import { errorLocation } from './error-location.js';
import { taskText, truncated } from './task-preview.js';
import { TimeSeries } from './time-series.js';

/** Number of attempts that the timeline shows individually. The longest are kept. */
const MAX_BARS = 1_000;
/** Number of failed attempts that the timeline shows regardless of their length. The first are kept. */
const MAX_FAILED_BARS = 200;
const MAX_SLOWEST = 20;
const MAX_FAILURES = 100;
const MAX_LOSSES = 200;
/** Histogram buckets per doubling of the duration. It must match the value in the page's script. */
const STEPS = 4;

/** The data of a report. Times are in milliseconds, from the beginning of the run. */
export interface RunRecord {
  /** When the run began, in milliseconds since the epoch. */
  readonly startedAt: number;
  readonly phase: Phase;
  readonly ms: number;
  readonly lanes: number;
  readonly done: number;
  readonly failed: number;
  readonly retried: number;
  /** Tasks whose stored result was reused. They are not included in `done`. */
  readonly reused: number;
  readonly cancelled: number;
  readonly lost: number;
  readonly bucketMs: number;
  /** For each bucket of time, the tasks that were done, and the attempts that failed. */
  readonly doneByTime: readonly number[];
  readonly failedByTime: readonly number[];
  /** For each bucket of time, the tasks that failed permanently. */
  readonly deadByTime: readonly number[];
  /** For each lane, how long it was busy in each bucket of time. */
  readonly busyByTime: readonly (readonly number[])[];
  /** The longest attempts, and all if there are few. */
  readonly bars: readonly Bar[];
  /** The first attempts that failed, unless they are among `bars`. */
  readonly failedBars: readonly Bar[];
  readonly losses: readonly Loss[];
  /** How many attempts took from 2^(step/4) to 2^((step+1)/4) ms, by step. */
  readonly durations: readonly (readonly [step: number, count: number])[];
  readonly slowest: readonly Bar[];
  /** The first tasks that failed. */
  readonly failures: readonly Failure[];
}

export interface Bar {
  readonly lane: number;
  readonly from: number;
  readonly to: number;
  readonly end: AttemptEnd;
  readonly task: string;
}

/** A lost worker, and since when it was busy with a task that had to run again. */
export interface Loss {
  readonly lane: number;
  readonly from: number;
  readonly at: number;
  readonly reason: string;
}

export interface Failure {
  readonly task: string;
  readonly error: string;
  /** Where the error was created: `FILE:LINE:COLUMN`. */
  readonly location?: string | undefined;
  readonly attempts: number;
  readonly ms: number;
}

/** Collects the data of a report, in memory that does not grow with the number of tasks. */
export class RunRecorder implements RunEvents {
  private readonly startedAt = Date.now();
  private readonly series = new TimeSeries();
  private readonly bars = new Heap<Bar>(
    (a, b) => a.to - a.from < b.to - b.from,
    () => undefined,
  );
  private readonly durations = new Map<number, number>();
  private readonly failures: Failure[] = [];
  private readonly failedBars: Bar[] = [];
  private readonly losses: Loss[] = [];
  private readonly save: (record: RunRecord) => void;
  private readonly counts: Record<AttemptEnd, number> = { done: 0, failed: 0, retried: 0 };
  private reusedCount = 0;
  private cancelledCount = 0;
  private lostCount = 0;
  private lanes = 0;

  /** @param save - called once, at the end of the run */
  constructor(save: (record: RunRecord) => void) {
    this.save = save;
  }

  // An arrow function, because the observer calls it without `this`.
  readonly attempt = (attempt: Attempt): void => {
    const { lane, from, to, end, task, failure } = attempt;
    if (end === 'failed') this.failed(task, failure, to);
    else this.counts[end]++;
    this.lanes = Math.max(this.lanes, lane + 1);
    this.series.addTime(`busy ${lane}`, from, to);
    this.series.add(end === 'done' ? 'done' : 'failed', to, 1);
    const step = Math.floor(Math.log2(Math.max(to - from, 0.001)) * STEPS);
    this.durations.set(step, (this.durations.get(step) ?? 0) + 1);
    this.keepBar(attempt);
  };

  reused(count: number): void {
    this.reusedCount += count;
  }

  failedWithoutAttempt(task: Task, failure: FailedAttempt, at: number): void {
    this.failed(task, failure, at);
  }

  lost(lane: number, from: number, at: number, reason: string): void {
    this.lostCount++;
    this.lanes = Math.max(this.lanes, lane + 1);
    if (this.losses.length < MAX_LOSSES) this.losses.push({ lane, from, at, reason: truncated(reason) });
  }

  cancelled(count: number): void {
    this.cancelledCount += count;
  }

  over(phase: Phase, at: number): void {
    const bars = this.bars.clear();
    this.save({
      startedAt: this.startedAt,
      phase,
      ms: at,
      lanes: this.lanes,
      ...this.counts,
      reused: this.reusedCount,
      cancelled: this.cancelledCount,
      lost: this.lostCount,
      doneByTime: this.series.upTo('done', at),
      failedByTime: this.series.upTo('failed', at),
      deadByTime: this.series.upTo('dead', at),
      busyByTime: Array.from({ length: this.lanes }, (_, lane) => this.series.upTo(`busy ${lane}`, at)),
      bucketMs: this.series.bucketMs,
      bars,
      failedBars: this.failedBars.filter((bar) => !bars.includes(bar)),
      losses: this.losses,
      durations: [...this.durations].sort(([a], [b]) => a - b),
      slowest: bars.slice(-MAX_SLOWEST).reverse(),
      failures: this.failures,
    });
  }

  private failed(task: Task, failure: FailedAttempt | undefined, at: number): void {
    this.counts.failed++;
    this.series.add('dead', at, 1);
    if (this.failures.length >= MAX_FAILURES) return;
    this.failures.push({
      task: taskText(task.value),
      error: truncated(describeThrown(originalError(failure?.error))),
      location: errorLocation(failure?.error),
      attempts: failure?.attempt ?? 1,
      ms: failure?.runTime ?? 0,
    });
  }

  private keepBar({ lane, from, to, end, task }: Attempt): void {
    const shortest = this.bars.size < MAX_BARS ? undefined : this.bars.peek();
    const isLong = !shortest || shortest.to - shortest.from < to - from;
    const isEarlyFailure = end !== 'done' && this.failedBars.length < MAX_FAILED_BARS;
    if (!isLong && !isEarlyFailure) return;
    const bar = { lane, from, to, end, task: taskText(task.value) };
    if (isEarlyFailure) this.failedBars.push(bar);
    if (!isLong) return;
    if (shortest) this.bars.pop();
    this.bars.push(bar);
  }
}
