import { onTestFinished } from 'vitest';
import { LagCompensatedClock } from '../../src/base/platform/clocks.js';

const { schedule } = LagCompensatedClock.prototype;
const POLL_MS = 10;

/**
 * Until the test ends, no time limit on a real worker expires while `isHeld` returns true. Real workers ignore fake
 * timers, so this is how one short limit expires for a worker that is stuck, but not for one that is merely slow.
 *
 * @param isHeld - gets the delay of the timer that is due. For `startTimeout` and `stopTimeout`, that is their value.
 */
export function holdTimeLimitsWhile(isHeld: (ms: number | undefined) => boolean): void {
  LagCompensatedClock.prototype.schedule = function (work, ms, state) {
    const unlessHeld: typeof work = function (given) {
      if (isHeld(ms)) this.schedule(given, POLL_MS);
      else work.call(this, given);
    };
    return (schedule<Parameters<typeof work>[0]>).call(this, unlessHeld, ms, state);
  };
  onTestFinished(() => {
    LagCompensatedClock.prototype.schedule = schedule;
  });
}

/** The fixed times that a thread has to exit: after it was asked to, and after it has announced its end. */
const EXIT_LIMITS_MS = [250, 500];

/** Until the test ends, a thread that is about to exit is not terminated for being slow. */
export const allowSlowExits = (): void => holdTimeLimitsWhile((ms = 0) => EXIT_LIMITS_MS.includes(ms));
