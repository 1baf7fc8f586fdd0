import type { Subscription } from 'rxjs';
import { warnOnce } from '#platform';
import { estimateBytes } from '../base/serialization/estimate-bytes.js';
import type { Producer } from '../base/types/pipeline.js';
import { rxjsClock } from '../platform/clocks.js';

export const MIB: number = 2 ** 20;

/** Estimates the memory that a buffered value takes, including its place in the buffer. */
export const bufferedBytes = (value: unknown, sizeOf: typeof estimateBytes = estimateBytes): number =>
  sizeOf(value) + 32;

/** Producers that are paused for the same reason, in the order in which they were paused. */
export class PausedProducers {
  private readonly positions = new Map<Producer, number>();

  /** @param position - the number of values that the consumer had received at that moment */
  add(producer: Producer, position = 0): void {
    this.positions.delete(producer);
    this.positions.set(producer, position);
    producer.pause(this);
  }

  /** Resumes the producers that were paused before a position. Each can emit a value, even if the first fills the buffer. */
  resume(before: number = Infinity): void {
    if (this.positions.size === 0) return;
    const due: Producer[] = [];
    for (const [producer, position] of this.positions) {
      if (position >= before) break;
      due.push(producer);
      this.positions.delete(producer);
    }
    for (const producer of due) producer.resume(this);
  }
}

/** The estimated size of a buffer at which a soft limit applies, however few values it holds. */
export const SOFT_LIMIT_BYTES: number = 16 * MIB;
/** A stall causes a warning once the buffer has this many values, or its limit has grown by this factor. */
const WARN_AT = { size: 1000, limit: 16 };
const FIRST_TIMEOUT_MS = 1000;

/** A buffer under a soft limit. */
export interface LimitedBuffer {
  /** Number of values that wait. */
  size(): number;
  /** How full it is: 1 at the initial limit. */
  load(): number;
}

/**
 * Backpressure that cannot deadlock, for consumers that may be waiting for the producer that they would pause.
 *
 * Every pause has a timeout. If the buffer has not shrunk by then, the limit is
 * quadrupled and the timeout doubled. So a consumer that needs
 * later values gets them, and one that is only slow settles at a limit whose timeout is longer than its calls.
 */
export class SoftLimit {
  readonly buffer: LimitedBuffer;
  private readonly warning: { readonly code: string; readonly message: string };
  private readonly paused = new PausedProducers();
  private limit = 1;
  private timeout = FIRST_TIMEOUT_MS;
  private timer: Subscription | undefined;

  constructor(buffer: LimitedBuffer, warning: SoftLimit['warning']) {
    this.buffer = buffer;
    this.warning = warning;
  }

  /** Whether producers are paused although the buffer is below the limit again. */
  get canResume(): boolean {
    return this.timer !== undefined && this.buffer.load() < this.limit;
  }

  /** Call it after a producer has emitted a value. Pauses the producer if the buffer is at the limit. */
  apply(producer: Producer): void {
    if (this.buffer.load() < this.limit) return;
    this.paused.add(producer);
    if (!this.timer) this.startTimer();
  }

  private startTimer(): void {
    const size = this.buffer.size();
    this.timer = rxjsClock.schedule(() => {
      if (this.buffer.size() < size) return this.startTimer();
      if (size >= WARN_AT.size || this.limit >= WARN_AT.limit) warnOnce(this.warning.code, () => this.warning.message);
      this.limit *= 4;
      this.timeout *= 2;
      this.resume();
    }, this.timeout);
  }

  resume(): void {
    this.timer?.unsubscribe();
    this.timer = undefined;
    this.paused.resume();
  }
}
