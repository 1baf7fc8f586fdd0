// The dispatcher's bookkeeping of time: many deadlines on one timer, and the pool's rate limit.

import type { SchedulerLike, Subscription } from 'rxjs';
import { ArrayQueue, Heap } from '../collections.js';
import type { Rate } from '../options/types.js';

export interface Timer {
  readonly at: number;
  readonly work: () => void;
  position: number;
}

/** Multiplexes any number of deadlines onto one timer of a clock. */
export class TimerQueue {
  private readonly heap = new Heap<Timer>(
    (a, b) => a.at < b.at,
    (timer, position) => {
      timer.position = position;
    },
  );
  private armed: { readonly at: number; readonly subscription: Subscription } | undefined;
  private readonly clock: SchedulerLike;
  private readonly wake: (at: number) => void;

  /** @param wake - must call `runDue`, then `arm` */
  constructor(clock: SchedulerLike, wake: (at: number) => void) {
    this.clock = clock;
    this.wake = wake;
  }

  add(at: number, work: () => void): Timer {
    const timer = { at, work, position: -1 };
    this.heap.push(timer);
    return timer;
  }

  cancel(timer: Timer | undefined): void {
    if (timer && timer.position >= 0) this.heap.removeAt(timer.position);
  }

  runDue(now: number): void {
    const { heap } = this;
    while (heap.size > 0 && (heap.peek() as Timer).at <= now) heap.removeAt(0).work();
  }

  /**
   * Makes sure that the clock fires no later than the first deadline and `latest`. A timer that is set too early is
   * kept, because an occasional needless wake-up costs less than a new timer for each batch.
   *
   * @param isIdle - no new deadline is expected, so a needless timer must not keep the process alive
   */
  arm(latest: number, isIdle: boolean): void {
    const { armed, clock, heap } = this;
    const at = heap.size > 0 ? Math.min(latest, (heap.peek() as Timer).at) : latest;
    if (at === Infinity) {
      if (!armed || !isIdle) return;
      armed.subscription.unsubscribe();
      this.armed = undefined;
    } else if (!armed || at < armed.at) {
      armed?.subscription.unsubscribe();
      const fire = (): void => {
        this.armed = undefined;
        this.wake(at);
      };
      this.armed = { at, subscription: clock.schedule(fire, Math.max(0, Math.ceil(at - clock.now()))) };
    }
  }
}

/** A sliding-window log: at most `rate.limit` attempts in any period of `rate.interval`. */
export class RateLimiter {
  rate: Rate;
  private readonly log = new ArrayQueue<number>();

  constructor(rate: Rate) {
    this.rate = rate;
  }

  /** When the oldest attempt leaves the window. */
  get nextExpiry(): number {
    return (this.log.peek() ?? Infinity) + this.rate.interval;
  }

  remaining(now: number): number {
    while (this.nextExpiry <= now) this.log.take();
    return this.rate.limit - this.log.size;
  }

  record(at: number): void {
    this.log.push(at);
  }
}
