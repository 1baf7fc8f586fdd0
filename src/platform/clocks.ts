import { asyncScheduler, type SchedulerLike, Subscription } from 'rxjs';
import { afterPendingEvents, now } from '#platform';
import { unrefAction } from '../base/interop/rxjs-internals.js';
import { FairClock } from './fair-clock.js';

/** A clock with fractions of milliseconds, and the timers of RxJS, so that tests can use virtual time. */
export const wallClock: SchedulerLike = {
  now,
  schedule: asyncScheduler.schedule.bind(asyncScheduler) as SchedulerLike['schedule'],
};

/** Starts a timer of `asyncScheduler`, which may be cancelled in the frame in which it is due. */
export function rxjsTimer(work: () => void, ms: number, keepsProcessAlive = true): Subscription {
  const dueAt = asyncScheduler.now() + ms;
  // A timer that is due fires for nothing: the virtual time of RxJS can break if it is unsubscribed.
  const own = new Subscription(() => asyncScheduler.now() === dueAt || timer.unsubscribe());
  const timer = asyncScheduler.schedule(() => own.closed || work(), ms);
  if (!keepsProcessAlive) unrefAction(timer);
  return own;
}

/** The clock of inline pools and of the status: `asyncScheduler`, which tests can make virtual. A timer cannot reschedule itself. */
export const rxjsClock: SchedulerLike = {
  now: () => asyncScheduler.now(),
  schedule: (work: (this: never, state: never) => void, ms = 0, state?: unknown) =>
    rxjsTimer(() => work.call(undefined as never, state as never), ms),
};

/** The clock for every timeout that is held against a worker or another party. */
export const fairClock: FairClock = new FairClock(wallClock, afterPendingEvents);
