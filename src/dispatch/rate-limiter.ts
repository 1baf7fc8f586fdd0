import { ArrayQueue } from '../base/collections/array-queue.js';
import type { Rate } from '../base/types/pool-options.js';

/** A sliding-window log: at most `rate.limit` attempts in any period of `rate.interval`. */
export class RateLimiter {
  rate: Rate;
  private readonly log = new ArrayQueue<{ readonly at: number; readonly count: number }>();
  private count = 0;

  constructor(rate: Rate) {
    this.rate = rate;
  }

  /** When the oldest attempt leaves the window. */
  get nextExpiry(): number {
    return (this.log.peek()?.at ?? Infinity) + this.rate.interval;
  }

  remaining(now: number): number {
    while (this.nextExpiry <= now) this.count -= this.log.take().count;
    return Math.max(0, this.rate.limit - this.count);
  }

  record(count: number, at: number): void {
    this.log.push({ at, count });
    this.count += count;
  }
}
