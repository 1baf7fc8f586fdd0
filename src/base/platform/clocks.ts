// The clocks of the pool, as RxJS schedulers, and the event loops to which task sources yield. Real workers run on real
// time. Inline workers and the status run on `asyncScheduler`, which tests can make virtual.

import {
  asapScheduler,
  asyncScheduler,
  type SchedulerAction,
  type SchedulerLike,
  Subscription,
  type Unsubscribable,
} from 'rxjs';
import { afterPendingEvents, background, captureContext, now, sharedSlice } from '#platform';
import { clamp, sumOf } from '../../utils/arithmetic.js';
import type { EventLoop } from '../../utils/time-slice.js';
import { clearTimeout, setTimeout } from '../../utils/timers.js';
import { isInFakeAsync, outsideZone } from '../../utils/zones.js';
import { nextTurn } from './next-turn.js';
import { TimeSlicer } from './time-slicer.js';

type StartTimer = (work: () => void, ms: number) => Unsubscribable;
type Work<T> = (this: SchedulerAction<T>, state: T) => void;

/** The clock of real workers. It has fractions of milliseconds, and ignores fake timers and virtual time. */
export const wallClock: SchedulerLike = timerScheduler(now, (work, ms) => {
  const timer = outsideZone(() => setTimeout(work, ms));
  return { unsubscribe: () => clearTimeout(timer) };
});

/** Like `wallClock`, but its timers do not keep the process alive. */
export const wallBackgroundClock: SchedulerLike = /* @__PURE__ */ timerScheduler(now, (work, ms) => ({
  unsubscribe: background(work, ms),
}));

/** The clock of inline pools and of the status: `asyncScheduler`, which tests can make virtual. */
export const rxjsClock: SchedulerLike = timerScheduler(() => asyncScheduler.now(), rxjsTimer);

/** Like `rxjsClock`, but its timers do not keep the process alive. */
export const rxjsBackgroundClock: SchedulerLike = /* @__PURE__ */ timerScheduler(
  () => asyncScheduler.now(),
  (work, ms) => rxjsTimer(work, ms, /* keepsProcessAlive */ false),
);

/** The real clock and event loop. */
export const eventLoop: EventLoop = {
  now: () => performance.now(),
  yieldToLoop(resume) {
    const inContext = captureContext();
    return outsideZone(() => nextTurn(() => inContext(resume)));
  },
};

/** Creates a slicer for work on a clock, unless its time may be virtual. */
export const slicerOf = (clock: SchedulerLike): TimeSlicer | undefined =>
  clock === wallClock || clock === lagCompensatedClock ? new TimeSlicer(sharedSlice) : undefined;

/**
 * The event loop for the sources of a pool with real workers. A source that yields waits for one turn, and then queues
 * like a message of a worker, so the pool delivers its waiting results before it reads more tasks.
 */
export function slicedEventLoop(slicer: TimeSlicer): EventLoop {
  const continuation = sharedSlice.trackLoop();
  return {
    now,
    isSliceOver: () => !sharedSlice.enter(),
    yieldToLoop(resume) {
      const inContext = captureContext();
      const turn = new Subscription();
      const proceed = continuation(() => {
        if (!turn.closed) resume();
      });
      sharedSlice.nextTurn(() => inContext(() => slicer.receive(proceed, inContext)));
      return () => turn.unsubscribe();
    },
  };
}

/**
 * The event loop of a clock that tests may make virtual. The real event loop does not run during virtual time, so work
 * resumes on a real turn or on a timer of the clock, whichever comes first.
 */
export const eventLoopOf = (clock: SchedulerLike): EventLoop => ({
  now: () => clock.now(),
  yieldToLoop(resume) {
    const inContext = captureContext();
    const cancel = (): void => {
      cancelTurn();
      timer.unsubscribe();
    };
    const resumeOnce = (): void => {
      cancel();
      resume();
    };
    const cancelTurn = eventLoop.yieldToLoop(resumeOnce);
    const timer = clock.schedule(() => inContext(resumeOnce));
    return cancel;
  },
});

/** Creates an RxJS scheduler from a clock and a one-shot timer. */
export function timerScheduler(readClock: () => number, startTimer: StartTimer): SchedulerLike {
  return {
    now: readClock,
    schedule: <T>(work: Work<T>, delay?: number, state?: T) => new TimerAction(startTimer, work).schedule(state, delay),
  };
}

/** Starts a timer of `asyncScheduler` that is safe to cancel at any time, also under `TestScheduler`. */
export function rxjsTimer(work: () => void, ms: number, keepsProcessAlive = true): Subscription {
  const dueAt = asyncScheduler.now() + ms;
  // In RxJS 7.8.2, `TestScheduler.run` can throw if a timer is cancelled at the virtual time at which it is due. Such a
  // timer is left to fire, and does nothing. See test/upstream/rxjs-test-scheduler-cancels-due-timer.sh.
  const own = new Subscription(() => {
    if (asyncScheduler.now() !== dueAt) timer.unsubscribe();
  });
  const start = (): Subscription =>
    asyncScheduler.schedule(() => {
      if (!own.closed) work();
    }, ms);
  // A timer in Angular's zone keeps the application unstable, but `fakeAsync` controls only those of its own zone.
  const timer = isInFakeAsync() ? start() : outsideZone(start);
  // RxJS keeps the native timer in `id`. In browsers and in virtual time, that is a number, which has no `unref`.
  if (!keepsProcessAlive) (timer as { id?: { unref?(): void } }).id?.unref?.();
  return own;
}

/** `LagCompensatedClock` divides a delay into _periods_, and checks after each whether this thread was blocked. */
const MAX_PERIOD_MS = 1_000;
/** Number of periods of a delay, as far as the limits allow. */
const PERIODS = 8;
const MIN_PERIOD_MS = 5;
/** A timer that fires at most this late does not count as blocked: timers are not more precise. */
const SLACK_MS = 50;
/** Maximum number of stalls that are remembered. */
const MAX_STALLS = 64;

const isPageHidden = (): boolean | undefined => (globalThis as { document?: { hidden: boolean } }).document?.hidden;

/** A time in which this thread was blocked. */
interface Stall {
  readonly from: number;
  readonly to: number;
}

/**
 * A clock for timeouts on a peer, such as a worker. Its timers count only the time in which this thread could receive
 * messages. They pause while the thread is blocked (by a long synchronous call, a debugger or a suspended machine).
 * When a timer expires, messages that have already arrived are handled first, and they may still cancel it.
 */
export class LagCompensatedClock implements SchedulerLike {
  private stalls: Stall[] = [];
  private readonly clock: SchedulerLike;
  private readonly afterPending: (then: () => void) => void;

  /** @param afterPending - calls back once all messages and events that have arrived are handled */
  constructor(clock: SchedulerLike, afterPending: (then: () => void) => void) {
    this.clock = clock;
    this.afterPending = afterPending;
  }

  now(): number {
    return this.clock.now();
  }

  /**
   * Milliseconds between `from` and `to` in which this thread was blocked, as far as the timers of this clock noticed.
   */
  blockedTime(from: number, to: number): number {
    return sumOf(this.stalls, (stall) => Math.max(0, Math.min(to, stall.to) - Math.max(from, stall.from)));
  }

  schedule<T>(work: Work<T>, delay?: number, state?: T): Subscription {
    return new TimerAction((run, ms) => this.start(run, ms), work).schedule(state, delay);
  }

  /** Waits for `delay` one period at a time, so that a stall uses up at most one period of it. */
  private start(work: () => void, delay: number): Subscription {
    const subscription = new Subscription();
    const period = clamp(delay / PERIODS, MIN_PERIOD_MS, MAX_PERIOD_MS);
    let left = Math.max(0, delay);
    let timer: Subscription | undefined;
    const expire = (): void => {
      if (subscription.closed) return;
      subscription.unsubscribe();
      work();
    };
    const startPeriod = (startedAt: number): void => {
      if (subscription.closed) return;
      const ms = Math.min(period, left);
      timer = this.clock.schedule(() => {
        left -= this.countedMs(startedAt, ms);
        const firedAt = this.now();
        // A smaller remainder is a rounding error.
        if (left <= 1e-6) this.afterPending(expire);
        // In a hidden tab, Chromium 156 runs a chain of timers only once a minute, and a message breaks the chain.
        else if (isPageHidden()) this.afterPending(() => startPeriod(firedAt));
        // Elsewhere, waiting for messages on a busy thread would count as a stall, and stretch the timeout.
        else startPeriod(firedAt);
      }, ms);
    };
    subscription.add(() => timer?.unsubscribe());
    startPeriod(this.now());
    return subscription;
  }

  /**
   * Returns how much of an expired period counts towards the timeout. If its timer was very late, this thread was
   * blocked, and the excess is recorded as a stall instead.
   */
  private countedMs(startedAt: number, ms: number): number {
    const firedAt = this.now();
    const late = firedAt - startedAt - ms;
    if (late <= SLACK_MS) return Math.max(ms, firedAt - startedAt);
    this.record({ from: startedAt + ms, to: firedAt });
    return ms;
  }

  /** Records a stall. Timers that run at the same time notice the same stall, so overlapping ones are merged. */
  private record(stall: Stall): void {
    const last = this.stalls.at(-1);
    if (last && stall.from <= last.to) {
      this.stalls[this.stalls.length - 1] = {
        from: Math.min(last.from, stall.from),
        to: Math.max(last.to, stall.to),
      };
    } else {
      this.stalls.push(stall);
      if (this.stalls.length > MAX_STALLS) this.stalls.shift();
    }
  }
}

/** The clock for timeouts on workers and other peers. It excludes the time during which this thread was blocked. */
export const lagCompensatedClock: LagCompensatedClock = new LagCompensatedClock(wallClock, afterPendingEvents);

/**
 * Work that may reschedule itself, as that of `interval` and `debounceTime` does. Otherwise it closes after it has run.
 */
class TimerAction<T> extends Subscription implements SchedulerAction<T> {
  private timer: Unsubscribable | undefined;
  private readonly startTimer: StartTimer;
  private readonly work: Work<T>;

  constructor(startTimer: StartTimer, work: Work<T>) {
    super(() => this.timer?.unsubscribe());
    this.startTimer = startTimer;
    this.work = work;
  }

  schedule(state?: T, delay = 0): Subscription {
    if (this.closed) return this;
    this.timer?.unsubscribe();
    this.timer = this.startTimer(() => {
      this.timer = undefined;
      this.work(state as T);
      // If the work has rescheduled itself, there is a new timer.
      if (!this.timer) this.unsubscribe();
    }, delay);
    return this;
  }
}

/** Runs `work` after the current synchronous code, in the order of the calls. Virtual inside `TestScheduler.run`. */
export const runSoon = (work: () => void): void => void asapScheduler.schedule(work);

/**
 * Waits for 32 microtasks, which is enough for ten nested async functions. Waiting for the microtask queue to empty
 * would not work in virtual time.
 */
export function afterMicrotasks(work: () => void, left = 32): void {
  runSoon(left > 1 ? () => afterMicrotasks(work, left - 1) : work);
}
