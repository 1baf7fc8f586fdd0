import type { SchedulerLike } from 'rxjs';
import { type CancelTimer, type StartTimer, timersOf } from '../../../pool/extension.js';

/** Timers that end together. */
export class Timers {
  private readonly start: StartTimer;
  private readonly pending = new Set<CancelTimer>();
  private isStopped = false;

  constructor(clock: SchedulerLike) {
    this.start = timersOf(clock);
  }

  after(ms: number, work: () => void): void {
    if (this.isStopped) return;
    const cancel = this.start(() => {
      this.pending.delete(cancel);
      work();
    }, ms);
    this.pending.add(cancel);
  }

  /** Repeats `work`. Count its calls to measure a silence: then time in which this process stood still does not count. */
  every(ms: number, work: () => void): void {
    this.after(ms, () => {
      this.every(ms, work);
      work();
    });
  }

  /** Returns a function that has `work` done after `ms`, once for all calls meanwhile. */
  throttled(ms: number, work: () => void): () => void {
    let isDue = false;
    return () => {
      if (isDue) return;
      isDue = true;
      this.after(ms, () => {
        isDue = false;
        work();
      });
    };
  }

  stop(): void {
    this.isStopped = true;
    for (const cancel of this.pending) cancel();
    this.pending.clear();
  }
}
