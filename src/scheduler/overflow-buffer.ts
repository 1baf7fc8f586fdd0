import type { Subscription } from 'rxjs';
import { warn } from '#platform';
import { ArrayQueue } from '../base/collections/array-queue.js';
import type { Overflow, SourceSink, Stage } from '../base/contract/source.js';
import { OverflowError } from '../base/errors/error-classes.js';
import { dropHeld } from '../base/interop/held.js';
import { emittingOutlet, Inlet } from '../base/interop/pause.js';
import { estimateBytes, SMALL_TASK_BYTES } from '../base/serialization/estimate-bytes.js';
import { rxjsClock } from '../platform/clocks.js';

const MIB = 2 ** 20;
const DEFAULT_BYTES = 256 * MIB;
/** What a value takes beside its content. */
const VALUE_BYTES = 32;
/** The source is paused when so many values or bytes have no credit, and resumed below half of both. */
const HIGH_MARK = 16;
const HIGH_MARK_BYTES = MIB;
const STALL_MS = 10_000;
const STALLED =
  'a pipe has paused its source through a Subject, and the loop or stream at its end has taken nothing for 10 s. ' +
  'If its results are fed back into that Subject, it waits for itself: write the cycle without a stream, or use child tasks';

type Ending = { readonly kind: 'end' } | { readonly kind: 'fail'; readonly error: unknown };

/** The push source whose values are buffered. */
export interface Pusher {
  readonly overflow: Overflow | undefined;
  /** Advice for the message of an overflow error. */
  readonly advice: string;
  /** The stage that the values are for. */
  readonly stage?: Stage | undefined;
  /** Stops the source. Called when the buffer accepts no more values, possibly several times. */
  stop(): void;
}

/**
 * Passes on one pushed value per credit, and holds back the others. It pauses the stages that feed it; values that come
 * all the same are subject to the overflow policy.
 *
 * An end or an error of the source is passed on after all values that came before it.
 */
export class OverflowBuffer<T> {
  dropped = 0;
  readonly inlet: Inlet;
  private readonly sink: SourceSink<T>;
  private readonly pusher: Pusher;
  private readonly limit: number;
  private readonly maxBytes: number;
  private readonly highMark: number;
  private readonly waiting = new ArrayQueue<T>();
  private credits = 0;
  /** Estimated size of the values that have no credit. */
  private bytes = 0;
  private delivering = false;
  /** Values with credits wait for the rest of the batch that an earlier stage is emitting. */
  private isCollecting = false;
  private ending: Ending | undefined;
  /** The end is that of a drain, not that of the source. */
  private isCut = false;
  private closed = false;
  /** No credit has come since `stallTimer` was set. */
  private isStalled = false;
  private stallTimer: Subscription | undefined;

  constructor(sink: SourceSink<T>, pusher: Pusher) {
    this.sink = sink;
    this.pusher = pusher;
    this.inlet = new Inlet(pusher.stage);
    const { strategy, limit = Infinity, bytes = DEFAULT_BYTES } = pusher.overflow ?? {};
    this.limit = strategy === 'buffer' ? Infinity : limit;
    this.maxBytes = strategy === 'buffer' ? Infinity : bytes;
    this.highMark = Math.min(HIGH_MARK, this.limit);
  }

  get isPushed(): boolean {
    return !this.inlet.isConnected;
  }

  get isClosed(): boolean {
    return this.closed;
  }

  /** Number of credits without a value; negative if values wait for credits. */
  get missing(): number {
    return this.credits - this.waiting.size;
  }

  request(count: number): void {
    if (this.closed) return;
    this.isStalled = false;
    this.forgetBytes(count);
    this.credits += count;
    this.flush();
    if (-this.missing < this.highMark / 2 && !this.isLarge(2)) this.inlet.release();
  }

  revokeCredits(): number {
    const unused = Math.max(0, this.missing);
    this.credits -= unused;
    return unused;
  }

  push(value: T): void {
    if (this.ending !== undefined || this.closed) return;
    // While an array is being delivered, values wait although there are credits for them. They count against no limit.
    if (this.missing <= 0 && !this.makeRoom(value)) return;
    this.sink.handovers?.handed(value);
    this.waiting.push(this.inlet.hold(value) as T);
    if (this.inlet.isFull || -this.missing >= this.highMark || this.isLarge(1)) this.fill();
    if (this.credits > 0 && !this.isCollecting) this.flushWithBatch(value);
  }

  end(): void {
    this.endWith({ kind: 'end' });
  }

  fail(error: unknown): void {
    this.endWith({ kind: 'fail', error });
  }

  drain(): boolean {
    if (this.closed) return false;
    if (!this.ending) this.isCut = true;
    this.pusher.stop();
    this.end();
    return true;
  }

  isSpent(): boolean {
    return this.ending !== undefined && !this.isCut && this.waiting.size === 0;
  }

  close(): void {
    if (this.isCollecting) this.flush();
    if (this.closed) return;
    this.closed = true;
    this.pusher.stop();
    this.drop(this.waiting.takeUpTo(Infinity));
    this.inlet.settle(false);
    this.release();
  }

  private endWith(ending: Ending): void {
    this.ending ??= ending;
    // Before the end is passed on: a journal must be free by then.
    this.inlet.settle(this.ending.kind === 'end');
    this.flush();
    this.release();
  }

  private fill(): void {
    this.inlet.fill();
    if (!this.stallTimer && this.inlet.hasPausedShared) this.watchForStall();
  }

  private release(): void {
    this.stallTimer?.unsubscribe();
    this.inlet.release();
  }

  /** Results that are fed back through a stream form a cycle that no stage can see. It must not stand still without a word. */
  private watchForStall(): void {
    this.isStalled = true;
    this.stallTimer = rxjsClock.schedule(() => {
      const { inlet, isStalled } = this;
      if (isStalled && inlet.hasPausedShared && inlet.waitsForLoop) return warn(STALLED);
      this.stallTimer = undefined;
      if (inlet.isFull && !isStalled) this.watchForStall();
    }, STALL_MS);
  }

  /** Whether the values without credit have reached this fraction (1 / `parts`) of the high mark for bytes. */
  private isLarge(parts: number): boolean {
    return this.bytes * parts >= Math.min(HIGH_MARK_BYTES, this.maxBytes / 2);
  }

  /** Applies the overflow policy to a value that has no credit. Returns whether it may wait. */
  private makeRoom(value: T): boolean {
    const { strategy = 'error' } = this.pusher.overflow ?? {};
    // One value may always wait, however large it is.
    while (-this.missing >= this.limit || this.bytes >= this.maxBytes) {
      if (strategy === 'error') {
        this.overflow(value);
        return false;
      }
      if (strategy === 'drop-newest' || this.waiting.size === 0) {
        this.drop([value]);
        return false;
      }
      this.sink.handovers?.forget();
      this.forgetBytes(1);
      this.drop([this.waiting.take()]);
      if (this.closed) return false;
    }
    this.bytes += (this.pusher.stage?.sizeOf ?? estimateBytes)(value) + VALUE_BYTES;
    return true;
  }

  private drop(values: readonly T[]): void {
    this.dropped += values.length;
    const bare = values.map(dropHeld);
    if (bare.length > 0) this.pusher.stage?.drop?.(bare);
  }

  /** Subtracts the mean size of so many values, which have left or got credits. */
  private forgetBytes(count: number): void {
    const ahead = -this.missing;
    this.bytes = count < ahead ? (this.bytes * (ahead - count)) / ahead : 0;
  }

  private overflow(value: T): void {
    const { advice, stage } = this.pusher;
    const isCount = -this.missing >= this.limit;
    const size = this.maxBytes % MIB === 0 ? `${this.maxBytes / MIB} MiB` : `${this.maxBytes} bytes`;
    const ahead = isCount ? `${this.limit.toLocaleString('en-US')} tasks (overflow.limit)` : `${size} (overflow.bytes)`;
    const error = new OverflowError(
      isCount ? this.limit : this.maxBytes,
      `the source does not wait, and is ahead by ${ahead}: raise it, choose another overflow.strategy, or ${advice}`,
    );
    // To work through so many values first could take hours.
    const left = isCount ? [] : this.waiting.takeUpTo(Infinity);
    this.ending = { kind: 'fail', error };
    this.pusher.stop();
    this.drop(left.concat([value]));
    if (!isCount) stage?.cancel(error);
    this.endWith(this.ending);
  }

  /** Delivers small values together with the others of their batch: each delivery costs a plan and a message. */
  private flushWithBatch(value: T): void {
    const outlet = this.pusher.stage?.takesBatches && !this.delivering && emittingOutlet();
    if (!outlet || estimateBytes(value) > SMALL_TASK_BYTES) return this.flush();
    this.isCollecting = true;
    outlet.afterBatch(() => {
      this.isCollecting = false;
      this.flush();
    });
  }

  private flush(): void {
    if (this.delivering) return;
    this.delivering = true;
    while (this.credits > 0 && this.waiting.size > 0) {
      const tasks = this.waiting.takeUpTo(this.credits);
      this.credits -= tasks.length;
      this.sink.next(tasks);
    }
    this.delivering = false;
    if (this.ending !== undefined && this.waiting.size === 0) this.deliverEnding(this.ending);
  }

  private deliverEnding(ending: Ending): void {
    if (this.closed) return;
    this.closed = true;
    if (ending.kind === 'end') this.sink.end();
    else this.sink.fail(ending.error);
  }
}
