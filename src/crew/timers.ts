import type { SchedulerLike } from 'rxjs';

/** Cancels a timer. Has no effect once the timer has fired. */
export type CancelTimer = () => void;

/** Runs `work` after `ms` milliseconds unless it is cancelled. */
export type StartTimer = (work: () => void, ms: number) => CancelTimer;

/** Returns the timers of a clock. */
export function timersOf(clock: SchedulerLike): StartTimer {
  return (work, ms) => {
    const timer = clock.schedule(work, ms);
    return () => timer.unsubscribe();
  };
}
