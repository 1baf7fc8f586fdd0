// Inline workers run in microtasks, so that a test need not wait for them. An endless job would thus starve all timers.

import type { SchedulerLike } from 'rxjs';
import { background, now } from '#platform';
import { eventLoopOf, runSoon } from '../base/platform/clocks.js';
import { ArrayQueue } from '../utils/collections.js';

/** How long steps may block the event loop. It is generous, so that a short job ends within one turn. */
const SLICE_MS = 100;
/** The same in virtual time, where a test expects even a large job to end before it moves the clock on. */
const VIRTUAL_SLICE_MS = 1_000;
/** A clock that gains or loses more than this against the real time counts as virtual. */
const MAX_DRIFT_MS = 10;

/** Runs steps of an inline pool in order, and yields once they have blocked the event loop for a slice. */
export class InlineSteps {
  private readonly steps = new ArrayQueue<() => void>();
  /** The real time and that of the clock at the first step since a real timer last fired. */
  private start: { readonly real: number; readonly clock: number } | undefined;
  /** Number of steps that wait for the event loop. */
  private held = 0;
  private readonly clock: SchedulerLike;

  constructor(clock: SchedulerLike) {
    this.clock = clock;
  }

  /** Runs a step after the current synchronous code. */
  schedule(step: () => void): void {
    this.steps.push(step);
    runSoon(this.runNext);
  }

  /** Runs a step at once, unless the slice is over. */
  run(step: () => void): void {
    this.steps.push(step);
    this.runNext();
  }

  private readonly runNext = (): void => {
    if (this.held > 0) this.held++;
    else if (this.isSliceOver()) this.yieldToLoop();
    else this.steps.take()();
  };

  private isSliceOver(): boolean {
    if (!this.start) {
      this.start = { real: now(), clock: this.clock.now() };
      background(() => (this.start = undefined), 0);
    }
    const blockedMs = now() - this.start.real;
    const isVirtual = Math.abs(this.clock.now() - this.start.clock - blockedMs) > MAX_DRIFT_MS;
    return blockedMs > (isVirtual ? VIRTUAL_SLICE_MS : SLICE_MS);
  }

  private yieldToLoop(): void {
    this.held = 1;
    eventLoopOf(this.clock).yieldToLoop(() => {
      this.start = undefined;
      for (; this.held > 0; this.held--) runSoon(this.runNext);
    });
  }
}
