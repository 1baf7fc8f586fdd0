// Keeps a server or a page responsive while its pools read tasks and deliver results. One message of a worker can hold
// thousands of results, and passing them all to a subscriber at once would keep requests and input waiting.
//
// - A _turn_ is one iteration of the event loop, in which the rest of the application gets to run.
// - A _slice_ is a few milliseconds in which pools may work. All pools of a thread share it (`SharedSlice`).
// - A _loop_ is code that calls the application once for each value. It checks the slice between values, and _yields_
//   when that is over: it stops, and leaves a continuation with the `TimeSlicer` of its pool.
// - A _step_ is a microtask that runs the next piece of one pool's waiting work.
//
// If pools A and B both have more to do than fits into a slice, they alternate:
//
//   | slice: steps of A | turn | slice: steps of B | turn | slice: steps of A | ...
//
// Invariant: a slice begins only if the event loop has turned since the previous one began. That turn may come early in
// a slice, so at worst the rest of one slice and all of the next run back to back.
//
// This file uses neither timers nor animation frames, which tests replace and a hidden page throttles.

import { ArrayQueue } from '../../utils/collections.js';
import { outsideZone } from '../../utils/zones.js';

/** The current time slice of this thread. Pools that have work waiting take one slice each, in rotation. */
export class SharedSlice {
  /** Runs `work` once the event loop has turned. */
  readonly nextTurn: (work: () => void) => void;
  /** The pools that have work waiting. The first takes all steps until it is idle or the slice ends. */
  private readonly waiting = new Set<TimeSlicer>();
  private lastServed: TimeSlicer | undefined;
  private readonly now: () => number;
  private readonly sliceMs: number;
  /** When the current slice ends. It also identifies that slice. */
  private deadline = -Infinity;
  /** Whether the event loop has turned since the slice began. */
  private hasTurned = true;
  private isStepScheduled = false;
  private isTurnReserved = false;

  constructor(now: () => number, sliceMs: number, nextTurn: SharedSlice['nextTurn']) {
    this.nextTurn = (work) => outsideZone(() => nextTurn(work));
    this.now = now;
    this.sliceMs = sliceMs;
  }

  /**
   * Returns whether the caller may work now: the current slice has time left, or a new one could begin. Otherwise the
   * caller must queue its work, which a step runs once the event loop has turned.
   */
  enter(): boolean {
    const now = this.now();
    if (now < this.deadline) return true;
    if (!this.hasTurned) return false;
    this.deadline = now + this.sliceMs;
    this.hasTurned = false;
    // If the pool that took the last step still has work, it moves to the back, so that another gets the new slice.
    const { lastServed, waiting } = this;
    if (lastServed && waiting.has(lastServed)) {
      waiting.delete(lastServed);
      waiting.add(lastServed);
    }
    this.nextTurn(() => {
      this.hasTurned = true;
      this.scheduleStep();
    });
    return true;
  }

  /**
   * Returns a function with which one loop wraps its continuation whenever it yields.
   *
   * A loop that yields again in the slice in which it resumed has a backlog. When it next resumes, all other steps are
   * held back for one turn. Otherwise, a loop that awaits each value would lose the slice after its first value.
   */
  trackLoop(): (resume: () => void) => () => void {
    let resumedIn: number | undefined;
    return (resume) => {
      const needsTurn = resumedIn === this.deadline;
      return () => {
        resumedIn = this.deadline;
        if (needsTurn) this.reserveTurn();
        resume();
      };
    };
  }

  requestStep(slicer: TimeSlicer): void {
    this.waiting.add(slicer);
    this.scheduleStep();
  }

  /** Handles the waiting messages of all pools. */
  flushMessages(): void {
    for (const slicer of [...this.waiting]) slicer.flushMessages();
  }

  /**
   * Takes no step until the event loop has turned. A consumer such as `for await` continues in microtasks after the
   * step that resumed it, and the next step could use up the slice before those have run.
   */
  private reserveTurn(): void {
    if (this.isTurnReserved) return;
    this.isTurnReserved = true;
    this.nextTurn(() => {
      this.isTurnReserved = false;
      this.scheduleStep();
    });
  }

  /** Each step is a microtask, so the handlers of the promises that it settles count against the slice. */
  private scheduleStep(): void {
    if (this.isStepScheduled || this.waiting.size === 0) return;
    this.isStepScheduled = true;
    void outsideZone(() => Promise.resolve().then(this.step));
  }

  private readonly step = (): void => {
    this.isStepScheduled = false;
    if (this.waiting.size === 0 || this.isTurnReserved) return;
    if (!this.enter()) return;
    // Angular detects changes whenever its microtasks run out. Scheduling the next step first puts it ahead of the
    // microtasks that this one creates, so that happens only once per slice.
    this.scheduleStep();
    const slicer = this.waiting.values().next().value as TimeSlicer;
    this.lastServed = slicer;
    slicer.step();
    if (!slicer.isIdle) return;
    this.waiting.delete(slicer);
    // The pool looks idle, but may have resumed a loop that awaits each value. Let that run before the next pool.
    if (this.waiting.size > 0) this.reserveTurn();
  };
}

/** The stream whose results a loop delivers. */
export interface SlicedStream {
  /** Whether its pool also has calls or another stream. */
  readonly sharesPool: boolean;
  /**
   * Counts the loops of this stream that have yielded in a shared pool, where messages may overtake them. While there
   * are any, the dispatcher limits the stream's new tasks: see `ResultCapacity.awaitsSlice`.
   */
  onOvertaken(change: 1 | -1): void;
}

/**
 * See `TimeSlicer.yieldPoint`. `isAsync` means that the consumer can make results wait, as `for await` can, so that a
 * whole buffer may pile up.
 */
export type ShouldYield = (isAsync: boolean) => boolean;
export type YieldPoints = { yieldPoint(resume: () => void): ShouldYield | undefined };

/**
 * The work of one pool that waits for a slice, in two queues. _Deliveries_ pass results to the application. _Messages_
 * bring new work: they come from workers, or resume a source.
 *
 * Deliveries go first. A worker gets no new tasks until its message is handled, so it cannot run ahead of a slow
 * subscriber. `resumeLater` makes an exception for a shared pool.
 */
export class TimeSlicer {
  private readonly deliveries = new ArrayQueue<() => void>();
  private readonly messages = new ArrayQueue<() => void>();
  private readonly slice: SharedSlice;
  /** Number of places among the deliveries that are reserved for messages. */
  private overtaking = 0;
  /**
   * Number of synchronous consumers that wait to resume. While there are any, no message overtakes: it could add
   * results to their buffers, all of which an abort would have to deliver in one turn.
   */
  private blocking = 0;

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
    this.slice.requestStep(this);
  }

  /** Resolves once the event loop has turned. */
  nextTurn(): Promise<void> {
    return new Promise((resolve) => this.slice.nextTurn(resolve));
  }

  /** Resolves after the work that is scheduled now. Undefined if there is none. */
  delivered(): Promise<void> | undefined {
    return this.deliveries.size > 0 ? new Promise((resolve) => this.schedule(resolve)) : undefined;
  }

  /**
   * Returns a function for a loop to call before each iteration. If that returns true, the loop must stop, and `resume`
   * is called in a later slice.
   */
  yieldPoint(resume: () => void, stream: SlicedStream): ShouldYield {
    const continuation = this.slice.trackLoop();
    let isScheduled = false;
    const resumeOnce = (): void => {
      isScheduled = false;
      resume();
    };
    return (isAsync) => {
      if (this.slice.enter()) return false;
      // The loop may be entered again while it waits, but needs only one continuation.
      if (!isScheduled) this.resumeLater(continuation(resumeOnce), stream, isAsync);
      isScheduled = true;
      return true;
    };
  }

  /** Handles a message now if possible. Otherwise it does so after everything that waits, with `inContext`. */
  receive(handle: () => void, inContext: (work: () => void) => void): void {
    if (this.isIdle && this.slice.enter()) {
      handle();
      return;
    }
    this.messages.push(() => inContext(handle));
    this.slice.requestStep(this);
  }

  /** Handles the messages that wait. Their results are still delivered in slices. */
  flushMessages(): void {
    while (this.messages.size > 0) this.messages.take()();
  }

  /** Runs the next delivery. If there is none, it first handles the next message. */
  step(): void {
    const { deliveries, messages } = this;
    if (deliveries.size === 0 && messages.size > 0) messages.take()();
    // The message may have settled a call. Delivering that in the same step saves Angular a change detection.
    if (deliveries.size > 0) deliveries.take()();
  }

  /**
   * Queues the continuation of a loop that has yielded.
   *
   * If the pool also has calls or another stream, their results must not wait until an asynchronous consumer has worked
   * through its whole buffer. So the messages that wait now are handled before the loop resumes. That frees their
   * workers, so the dispatcher is told to hold back this stream instead.
   */
  private resumeLater(resume: () => void, stream: SlicedStream, isAsync: boolean): void {
    if (!stream.sharesPool) {
      this.schedule(resume);
      return;
    }
    this.schedule(() => stream.onOvertaken(1));
    if (!isAsync) this.blocking++;
    // Reserve a place ahead of the continuation for each waiting message that has none yet.
    for (; isAsync && this.overtaking < this.messages.size; this.overtaking++) {
      this.schedule(() => {
        this.overtaking--;
        if (!this.blocking && this.messages.size > 0) this.messages.take()();
      });
    }
    this.schedule(() => {
      if (!isAsync) this.blocking--;
      // Release the stream through the message queue, which comes after deliveries. If the loop yields again, its next
      // `onOvertaken(1)` therefore runs first, and the stream is held back without a gap.
      this.messages.push(() => stream.onOvertaken(-1));
      resume();
    });
  }
}
