import type { SchedulerLike } from 'rxjs';

/** Cancels a timer. Has no effect once the timer has fired. */
export type CancelTimer = () => void;

/** Runs `work` after `ms` milliseconds unless it is cancelled. */
export type StartTimer = (work: () => void, ms: number) => CancelTimer;

/** Returns the timers of a clock. */
export function timersOf(clock: SchedulerLike): StartTimer {
  return (work, ms) => {
    let isOn = true;
    const dueAt = clock.now() + ms;
    const waiting = clock.schedule(() => isOn && work(), ms);
    return () => {
      isOn = false;
      // Let a timer fire that is due now: the virtual time of RxJS breaks if it is unsubscribed.
      if (ms > 0 && clock.now() !== dueAt) waiting.unsubscribe();
    };
  };
}
