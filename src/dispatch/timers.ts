// The dispatcher's bookkeeping of time: many deadlines on one timer.

import type { SchedulerLike, Subscription } from 'rxjs';
import { Heap } from '../utils/collections.js';

export interface Timer {
  readonly at: number;
  readonly work: () => void;
  /** Its index in the heap; negative once it has run or was cancelled. */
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
      // There is no deadline. A busy pool keeps its timer for the next one, and an idle pool clears it.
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
