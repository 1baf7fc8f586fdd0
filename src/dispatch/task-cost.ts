// What the tasks of a stream are expected to cost, and how many of them therefore share a message.

import { estimateBytes } from '../serialization/estimate-bytes.js';

const MAX_BATCH_BYTES = 2 ** 20;
const MAX_BATCH_SIZE = 1024;
/** Number of measured tasks that weigh as much as all tasks before them. */
const SMOOTHING_TASKS = 32;
/** The least weight of tasks that were faster than estimated. */
const MIN_SPEEDUP_WEIGHT = 0.25;
/** The factor by which tasks must be slower than estimated to count as a lasting change. */
const SEVERE_SLOWDOWN = 4;
/** The first batch of a stream that relies on the estimates of an earlier one. Its tasks may be quite different. */
const MAX_INHERITED_BATCH_SIZE = 32;
/** One task that runs out of credit raises the estimate by at most this factor, so rare large ones hardly count. */
const CREDIT_GROWTH = 1.25;
/** The estimate halves within this many smaller tasks, divided by itself: the more it shrinks batches, the sooner. */
const CREDIT_DECAY = 6000;

/** Moving estimates for one task or result, which only measurements change. Sizes are 0 until they are known. */
export class TaskCost {
  taskMs: number | undefined = undefined;
  resultBytes = 0;
  /** Number of tasks per message and slot. */
  batchSize = 1;
  /** The credit with which most recent streaming tasks would have finished. */
  credit = 1;
  private sampledBytes = 0;
  private serializedBytes = 0;
  private timedTasks = 0;
  /** For the messages of a broker: the objects that earlier samples have reached. */
  private seen: WeakSet<object> | undefined = undefined;

  get taskBytes(): number {
    return Math.max(this.sampledBytes, this.serializedBytes);
  }

  /** Whether a task of this stream itself has been timed. */
  get isMeasured(): boolean {
    return this.timedTasks > 0;
  }

  /** Starts from the estimates of an earlier stream. Tasks get no credit until the first has streamed a result. */
  inherit({ taskMs, resultBytes, batchSize, credit }: TaskCost): void {
    this.resultBytes = resultBytes;
    this.credit = credit;
    this.batchSize = credit > 1 ? 1 : Math.min(batchSize, MAX_INHERITED_BATCH_SIZE);
    // The time of a slow task would be charged to all new streams, and a generator prefetched without credit.
    if (this.batchSize > 1) this.taskMs = taskMs;
  }

  /** A source that meets a large task delivers at once, so the last value is the best sample of their size. */
  onPulled(values: readonly unknown[], held: number, areMessages = false): void {
    // A broker's message may refer to its whole connection, so what it shares with an earlier one does not count.
    if (areMessages && !this.seen) {
      this.seen = new WeakSet();
      estimateBytes(values[0], this.seen);
    }
    this.sampledBytes = movingSize(this.sampledBytes, held, estimateBytes(values.at(-1), this.seen), values.length);
    this.limitBatch(this.batchSize);
  }

  onSent(count: number, bytesEach: number, held: number): void {
    this.serializedBytes = movingSize(this.serializedBytes, held, bytesEach, count);
  }

  onResults(count: number, bytesEach: number, held: number): void {
    this.resultBytes = movingSize(this.resultBytes, held, bytesEach, count);
  }

  /** A generator needs one credit more than it has results, to find that it has ended. */
  onStreamed(results: number): void {
    this.credit = Math.max(this.credit, Math.min(results + 1, CREDIT_GROWTH * this.credit));
  }

  /** Updates the running time. The batch size follows it, and at most doubles, like TCP slow start. */
  onFinished(count: number, runTime: number, batch: { ms: number; maxSize: number; isRevocable: boolean }): void {
    const measured = runTime / count;
    const estimate = this.isMeasured ? (this.taskMs as number) : measured;
    this.timedTasks += count;
    this.credit = Math.max(1, 1 / (1 / this.credit + count / CREDIT_DECAY));
    this.taskMs = estimate + (measured - estimate) * this.weightOf(measured, estimate, count, batch.isRevocable);
    this.limitBatch(Math.min(batch.ms / this.taskMs, batch.maxSize, MAX_BATCH_SIZE, 2 * this.batchSize));
  }

  private limitBatch(size: number): void {
    this.batchSize = Math.max(1, Math.floor(Math.min(size, MAX_BATCH_BYTES / this.taskBytes)));
  }

  /** Returns how far the mean running time of `count` tasks moves the estimate towards it: from 0 to 1. */
  private weightOf(measured: number, estimate: number, count: number, isRevocable: boolean): number {
    const weight = count / (count + SMOOTHING_TASKS);
    // One slow task says little about the next, but an oversized batch that cannot be revoked is too costly to risk.
    if (measured >= estimate) return !isRevocable && measured >= SEVERE_SLOWDOWN * estimate ? 1 : weight;
    // The first tasks run code that is not compiled yet, so faster ones replace their time at once.
    return isRevocable && this.timedTasks <= SMOOTHING_TASKS ? 1 : Math.max(weight, MIN_SPEEDUP_WEIGHT);
  }
}

/** Updates a size estimate with `added` new values. It grows at once, and shrinks as they replace the `held` ones. */
const movingSize = (estimate: number, held: number, bytes: number, added: number): number =>
  bytes >= estimate || held <= 0 ? bytes : (estimate * held + bytes * added) / (held + added);
