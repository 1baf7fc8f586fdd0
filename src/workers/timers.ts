import type { SchedulerLike } from 'rxjs';

/** Cancels a timer. Has no effect once the timer has fired. */
export type CancelTimer = () => void;

/** Runs `work` after `ms` milliseconds unless it is cancelled. */
export type StartTimer = (work: () => void, ms: number) => CancelTimer;

/**
 * Returns a source of numbers from 0 to 1, beginning with `seed`. They step by the golden ratio, so any few in a row lie
 * far apart, which random numbers do not promise.
 */
export function jitterFrom(seed: number): () => number {
  let count = 0;
  return () => (seed + 0.618034 * count++) % 1;
}

/** Returns the timers of a clock. */
export function timersOf(clock: SchedulerLike): StartTimer {
  return (work, ms) => {
    const timer = clock.schedule(work, ms);
    return () => timer.unsubscribe();
  };
}
