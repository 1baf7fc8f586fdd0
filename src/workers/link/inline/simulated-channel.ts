import { asapScheduler, type SchedulerLike } from 'rxjs';
import type { LinkFault } from '../../../base/types/link-fault.js';

/** What happens to one frame. */
export interface FaultEffect {
  readonly crash: boolean;
  readonly times: 0 | 1 | 2;
  readonly ms: number;
}

const NO_FAULT: FaultEffect = { crash: false, times: 1, ms: 0 };

/** Runs `work` after the current synchronous code, in the order of the calls. Virtual inside `TestScheduler.run`. */
export const defer = (work: () => void): void => void asapScheduler.schedule(work);

/** One direction of the port of an inline worker. It delivers frames later, in order. */
export class SimulatedChannel {
  private frames = 0;
  private delaying = false;
  private readonly waiting: { readonly deliver: () => void; readonly due: number }[] = [];
  private readonly clock: SchedulerLike;
  private readonly faults: readonly LinkFault[];

  constructor(clock: SchedulerLike, faults: readonly LinkFault[]) {
    this.clock = clock;
    this.faults = faults;
  }

  /** Counts a frame and returns what the faults do to it. */
  next(): FaultEffect {
    this.frames++;
    const own = this.faults.filter(({ frame }) => frame === this.frames);
    if (own.length === 0) return NO_FAULT;
    const hasFault = (kind: LinkFault['do']): boolean => own.some((fault) => fault.do === kind);
    return {
      crash: hasFault('crash'),
      times: hasFault('lose') ? 0 : hasFault('duplicate') ? 2 : 1,
      ms: own.reduce((sum, { duration = 0 }) => sum + duration, 0),
    };
  }

  /** Delivers after `ms` milliseconds, but never before earlier frames. */
  deliverLater(deliver: () => void, ms = 0): void {
    if (this.delaying) this.waiting.push({ deliver, due: this.clock.now() + ms });
    else if (ms <= 0) defer(deliver);
    else {
      this.delaying = true;
      this.clock.schedule(() => this.deliverDue(deliver), ms);
    }
  }

  private deliverDue(deliver: () => void): void {
    this.delaying = false;
    defer(deliver);
    while (!this.delaying) {
      const next = this.waiting.shift();
      if (!next) return;
      this.deliverLater(next.deliver, next.due - this.clock.now());
    }
  }
}
