// Calls `onOutcome` for the items of a `ProcessingSink`. processing-sink.ts shows the way that an item takes.

import { reportUnheard } from '../backpressure/unheard-errors.js';
import type { YieldPoints } from '../base/platform/time-slicer.js';
import type { FailedAttempt, Task } from '../task.js';
import { describeThrown } from '../utils/describe.js';
import { type CallHandlers, CallQueue } from './call-queue.js';
import type { SinkEvents } from './sink.js';
import type { AnyOutcome, Cancellation, ProcessingOptions, SinkItem } from './sink-item.js';

/** The part of `ProcessingSink` that its reporter uses. */
interface ReportedSink {
  readonly muted: Cancellation;
  readonly events: SinkEvents;
  resume(work: () => void): void;
  release(item: SinkItem): void;
  endStream(error: unknown, item?: SinkItem): boolean;
}

/**
 * Calls `onOutcome` exactly once per task, however the stream ends. When in doubt, it reports a task as cancelled: a
 * broker then redelivers it, whereas a wrong `done` would lose it.
 */
export class OutcomeReporter {
  private readonly sink: ReportedSink;
  private readonly isOrdered: boolean;
  /** The regular calls: one at a time in an ordered stream, and otherwise up to `processConcurrency`. */
  private readonly queued: CallQueue<SinkItem>;
  /** The calls of `drop` and `stopWaiting`, which wait for no other call. */
  private readonly immediate: CallQueue<AnyOutcome>;
  /** The items for which `onOutcome` has yet to be called. Parts have no outcome, so they are not included. */
  private readonly unreported = new Set<SinkItem>();
  /** Streaming tasks with a cancelled part. */
  private readonly incomplete = new WeakMap<Task, Cancellation>();
  /** The first cancelled item of an ordered stream. All later tasks are reported as cancelled too. */
  private gap: SinkItem | undefined;
  private stopped: Cancellation;
  private hasWarned = false;

  constructor(
    onOutcome: (outcome: AnyOutcome) => unknown,
    options: ProcessingOptions,
    sink: ReportedSink,
    slicer?: YieldPoints,
  ) {
    this.sink = sink;
    this.isOrdered = options.ordered;
    const resume = (work: () => void): void => sink.resume(work);
    const regularCalls: CallHandlers<SinkItem> = {
      call: (item) => {
        const outcome = this.takeOutcome(item);
        return outcome ? onOutcome(outcome) : undefined;
      },
      threw: (item, error) => this.threw(error, item),
      done: (item) => sink.release(item),
      resume,
    };
    // An ordered stream keeps its order by making one call at a time.
    const concurrency = options.ordered ? 1 : options.processConcurrency;
    this.queued = new CallQueue(regularCalls, concurrency, slicer);
    this.immediate = new CallQueue({ call: onOutcome, threw: (_, error) => this.threw(error), done() {}, resume });
  }

  get isIdle(): boolean {
    return this.stopped !== undefined || (this.unreported.size === 0 && this.queued.isIdle && this.immediate.isIdle);
  }

  /** Registers an item before it is processed, so that it is reported even if `processResult` never returns. */
  expect(item: SinkItem): void {
    this.propagateCancellation(item);
    if (item.kind !== 'part') this.unreported.add(item);
    // Once the sink has stopped, a late item is reported as cancelled at once.
    if (this.stopped) this.stopWaiting(this.stopped.reason);
  }

  report(item: SinkItem): void {
    this.queued.push(item);
    this.queued.start();
  }

  /** Dropped values occupy no capacity, so they are reported immediately: nothing would limit a queue of them. */
  drop(values: readonly unknown[], reason: unknown): void {
    for (const value of values) {
      // The value never became a task, which `onOutcome` sees from the index -1.
      this.immediate.push(cancelledOutcome({ value, position: -1, attempts: 0, leasedAt: 0, queuedAt: 0 }, reason));
    }
    this.sink.resume(() => this.immediate.start());
  }

  /** Reports all remaining tasks as cancelled, without waiting for the running calls. */
  stopWaiting(reason: unknown): void {
    this.stopped = { reason };
    for (const { task } of this.unreported) this.immediate.push(cancelledOutcome(task, reason));
    this.unreported.clear();
    this.immediate.start();
  }

  /**
   * Marks an item as reported, and returns its outcome for `onOutcome`. Returns undefined for a part, and for an item
   * that `stopWaiting` has already reported.
   */
  private takeOutcome(item: SinkItem): AnyOutcome | undefined {
    const { task, kind, value, worker, runTime } = item;
    // The sink may have been muted while the item waited. If an earlier callback has seen the item, its outcome stands.
    // Otherwise it is cancelled, because `onOutcome` must not start to save a result after the stream has ended.
    if (!item.isSeen) item.cancelled ??= this.sink.muted;
    this.propagateCancellation(item);
    const needsOutcome = this.unreported.delete(item);
    if (!needsOutcome) return undefined;
    if (item.cancelled) return cancelledOutcome(task, item.cancelled.reason);
    // `onOutcome` is about to see the item, so `release` must leave its media objects open, even if that call throws.
    item.isSeen = true;
    return kind === 'failure' ? failedOutcome(task, value as FailedAttempt) : doneOutcome(task, value, worker, runTime);
  }

  /** `onOutcome` has thrown: ends the stream with the error, or warns once if it is already ending with another. */
  private threw(error: unknown, item?: SinkItem): void {
    const endsStream = this.sink.endStream(error, item);
    if (!endsStream && !this.hasWarned) {
      this.hasWarned = true;
      reportUnheard(
        this.sink.events,
        'REARGUARD_CALLBACK_THREW',
        'Your onOutcome callback threw while the job was already ending, so your error handler will not see this ' +
          `failure. Catch errors inside the callback. The error: ${describeThrown(error)}`,
      );
    }
    if (!item) return;
    // The application may not have saved this result, so it is not emitted, and what depends on it is cancelled.
    item.cancelled ??= { reason: error };
    this.propagateCancellation(item);
  }

  /**
   * Cancels an item that depends on a cancelled one, and records a cancelled item for those that depend on it.
   * - In an ordered stream, all tasks after a cancelled one (the _gap_) are cancelled. An application that stores the
   *   offset of its last `done` task would otherwise skip the gap when it resumes.
   * - After a cancelled part, the rest of its task is cancelled, because a task with a missing result is not done.
   */
  private propagateCancellation(item: SinkItem): void {
    const { task } = item;
    const { gap } = this;
    const isAfterGap = gap && task.seq > gap.task.seq;
    if (isAfterGap) item.cancelled ??= gap.cancelled;
    else if (task.streamed) item.cancelled ??= this.incomplete.get(task);
    if (!item.cancelled) return;
    if (item.kind === 'part') this.incomplete.set(task, item.cancelled);
    // No earlier task is cancelled, so this one is the gap now.
    if (this.isOrdered && !isAfterGap) this.gap = item;
  }
}

type TaskFields = Pick<Task, 'value' | 'position' | 'attempts' | 'leasedAt' | 'queuedAt'>;

const doneOutcome = (task: Task, value: unknown, worker: number | undefined, runTime: number): AnyOutcome => ({
  status: 'done',
  value,
  // `task.attempts` does not include the attempt that succeeded.
  ...outcomeBase(task, task.attempts + 1, worker, runTime),
});

const failedOutcome = (task: Task, last: FailedAttempt): AnyOutcome => ({
  status: 'failed',
  error: last.error as (AnyOutcome & { status: 'failed' })['error'],
  ...outcomeBase(task, task.attempts, last.workerId, last.runTime),
});

const cancelledOutcome = (task: TaskFields, reason: unknown): AnyOutcome => ({
  status: 'cancelled',
  reason,
  ...outcomeBase(task, task.attempts, undefined, 0),
});

function outcomeBase(task: TaskFields, attempts: number, workerId: number | undefined, runTime: number) {
  // `leasedAt` is 0 if the task was never sent to a worker.
  const waitTime = task.leasedAt === 0 ? 0 : task.leasedAt - task.queuedAt;
  return { task: task.value, index: task.position, attempts, workerId, waitTime, runTime };
}
