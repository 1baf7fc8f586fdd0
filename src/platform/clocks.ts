import { asyncScheduler, type SchedulerLike, Subscription } from 'rxjs';
import { afterPendingEvents, now } from '#platform';
import { clearTimeout, setTimeout } from '../base/interop/real-timers.js';
import { unrefAction } from '../base/interop/rxjs-internals.js';
import { isInFakeAsync, outsideZone } from '../base/interop/zones.js';
import { LagCompensatedClock } from './lag-compensated-clock.js';
import { timerScheduler } from './timer-scheduler.js';

/** The clock of real workers. It has fractions of milliseconds, and ignores fake timers and virtual time. */
export const wallClock: SchedulerLike = timerScheduler(now, (work, ms) => {
  const timer = outsideZone(() => setTimeout(work, ms));
  return { unsubscribe: () => clearTimeout(timer) };
});

/** Starts a timer of `asyncScheduler`, which may be cancelled in the frame in which it is due. */
export function rxjsTimer(work: () => void, ms: number, keepsProcessAlive = true): Subscription {
  const dueAt = asyncScheduler.now() + ms;
  // A timer that is already due is left to fire as a no-op, because unsubscribing can break RxJS virtual time.
  const own = new Subscription(() => asyncScheduler.now() === dueAt || timer.unsubscribe());
  const start = (): Subscription => asyncScheduler.schedule(() => own.closed || work(), ms);
  const timer = isInFakeAsync() ? start() : outsideZone(start);
  if (!keepsProcessAlive) unrefAction(timer);
  return own;
}

/** The clock of inline pools and of the status: `asyncScheduler`, which tests can make virtual. */
export const rxjsClock: SchedulerLike = timerScheduler(() => asyncScheduler.now(), rxjsTimer);

/** The clock for timeouts on workers and other peers. It excludes the time during which this thread was blocked. */
export const lagCompensatedClock: LagCompensatedClock = new LagCompensatedClock(wallClock, afterPendingEvents);
