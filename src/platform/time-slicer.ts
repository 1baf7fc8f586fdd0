// Keeps a server or a page responsive while its pools read tasks and deliver results. It uses neither timers nor
// animation frames, which tests replace and a hidden page throttles.

import { ArrayQueue } from '../collections.js';
import { outsideZone } from '../timers.js';

/**
 * The time for which the pools of a thread may work before its event loop has to turn. Pools that wait for it take one
 * step each in rotation. A slice can outlast a turn, so up to two of them run back to back.
 */
export class SharedSlice {
  /** Runs `work` once the event loop has turned. */
  readonly nextTurn: (work: () => void) => void;
  /** In the order of their next steps. */
  private readonly waiting = new ArrayQueue<TimeSlicer>();
  private readonly now: () => number;
  private readonly sliceMs: number;
  private deadline = -Infinity;
  /** Whether the event loop has turned since the slice began. */
  private hasTurned = true;
  private isStepScheduled = false;

  constructor(now: () => number, sliceMs: number, nextTurn: SharedSlice['nextTurn']) {
    this.nextTurn = (work) => outsideZone(() => nextTurn(work));
    this.now = now;
    this.sliceMs = sliceMs;
  }

  /** Joins the current slice, or begins one if possible. If it returns false, a step follows in a later turn. */
  enter(): boolean {
    const now = this.now();
    if (now < this.deadline) return true;
    if (!this.hasTurned) return false;
    this.deadline = now + this.sliceMs;
    this.hasTurned = false;
    this.nextTurn(() => {
      this.hasTurned = true;
      this.scheduleStep();
    });
    return true;
  }

  requestStep(slicer: TimeSlicer): void {
    this.waiting.push(slicer);
    this.scheduleStep();
  }

  /** Handles the waiting messages of all pools. */
  flushMessages(): void {
    const slicers = this.waiting.takeUpTo(Infinity);
    for (const slicer of slicers) this.waiting.push(slicer);
    for (const slicer of slicers) slicer.flushMessages();
  }

  /** Each step is a microtask, so the handlers of the promises that it settles count against the slice. */
  private scheduleStep(): void {
    if (this.isStepScheduled || this.waiting.size === 0) return;
    this.isStepScheduled = true;
    void outsideZone(() => Promise.resolve().then(this.step));
  }

  private readonly step = (): void => {
    this.isStepScheduled = false;
    if (this.waiting.size === 0 || !this.enter()) return;
    // The next step then runs before the microtasks of this one, so Angular detects changes only once per slice.
    this.scheduleStep();
    this.waiting.take().step();
  };
}

/**
 * Spreads the work of one pool over time slices. Messages of workers wait until the pool's earlier results are
 * delivered. Their workers get no new tasks meanwhile, so they cannot run ahead of a slow subscriber.
 */
export class TimeSlicer {
  private readonly deliveries = new ArrayQueue<() => void>();
  private readonly messages = new ArrayQueue<() => void>();
  private readonly slice: SharedSlice;
  private awaitsStep = false;

  constructor(slice: SharedSlice) {
    this.slice = slice;
  }

  /** Whether nothing waits for a slice. */
  get isIdle(): boolean {
    return this.deliveries.size + this.messages.size === 0;
  }

  /** Runs `work` asynchronously, as soon as a slice has time for it. Calls keep their order. */
  schedule(work: () => void): void {
    this.deliveries.push(work);
    this.requestStep();
  }

  /** Resolves after the work that is scheduled now. Undefined if there is none. */
  delivered(): Promise<void> | undefined {
    return this.deliveries.size > 0 ? new Promise((resolve) => this.schedule(resolve)) : undefined;
  }

  /**
   * Returns a function for a loop to call before each iteration. If that returns true, the loop must stop, and `resume`
   * is called in a later slice.
   */
  yieldPoint(resume: () => void): () => boolean {
    let isScheduled = false;
    const resumeOnce = (): void => {
      isScheduled = false;
      resume();
    };
    return () => {
      if (this.slice.enter()) return false;
      if (!isScheduled) this.schedule(resumeOnce);
      isScheduled = true;
      return true;
    };
  }

  /** Handles a message now if possible. Otherwise it does so after everything that waits, with `inContext`. */
  receive(handle: () => void, inContext: (work: () => void) => void): void {
    if (this.isIdle && this.slice.enter()) return handle();
    this.messages.push(() => inContext(handle));
    this.requestStep();
  }

  /** Handles the messages that wait. Their results are still delivered in slices. */
  flushMessages(): void {
    while (this.messages.size > 0) this.messages.take()();
  }

  step(): void {
    const { deliveries, messages } = this;
    try {
      if (deliveries.size === 0 && messages.size > 0) messages.take()();
      // A message may have settled a call, which is delivered in the same step for the sake of Angular.
      if (deliveries.size > 0) deliveries.take()();
    } finally {
      this.awaitsStep = false;
      if (!this.isIdle) this.requestStep();
    }
  }

  private requestStep(): void {
    if (this.awaitsStep) return;
    this.awaitsStep = true;
    this.slice.requestStep(this);
  }
}
