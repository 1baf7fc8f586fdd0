import { type SchedulerAction, type SchedulerLike, Subscription, type Unsubscribable } from 'rxjs';

type StartTimer = (work: () => void, ms: number) => Unsubscribable;
type Work<T> = (this: SchedulerAction<T>, state: T) => void;

/** Creates an RxJS scheduler from a clock and a one-shot timer. */
export const timerScheduler = (now: () => number, startTimer: StartTimer): SchedulerLike => ({
  now,
  schedule: <T>(work: Work<T>, delay?: number, state?: T) => new TimerAction(startTimer, work).schedule(state, delay),
});

/** Work that may reschedule itself, as that of `interval` and `debounceTime` does. Otherwise it closes after it has run. */
export class TimerAction<T> extends Subscription implements SchedulerAction<T> {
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
      if (!this.timer) this.unsubscribe();
    }, delay);
    return this;
  }
}
