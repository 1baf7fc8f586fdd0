// Decides when a long series of pulls must yield to the event loop.

/** Time after which work yields to the event loop. */
export const SLICE_MS = 4;
/** If this much time has passed since the last clock reading, the clock is read after each value again. */
const SLOW_MS = 0.5;
/**
 * Maximum number of values between two clock readings. It reduces the cost for a fast iterator to about a nanosecond
 * per value. It is prime, so that values which are sampled along with the clock follow no short pattern.
 */
export const MAX_STRIDE = 31;
/**
 * Maximum number of values in a slice. They are processed after the slice, which takes about a microsecond for each.
 */
const MAX_VALUES = 4096;

/**
 * Limits one uninterrupted series of pulls. It reads the clock after the 1st, 3rd and 7th value and so on, later after
 * every 31st.
 */
export class TimeSlice {
  private readonly env: Omit<EventLoop, 'yieldToLoop'>;
  private startedAt = 0;
  private checked = 0;
  private stride = 1;
  private untilCheck = 1;
  private left = MAX_VALUES;
  private leftWhenTimed = MAX_VALUES;

  constructor(env: Omit<EventLoop, 'yieldToLoop'>) {
    this.env = env;
  }

  /** The clock does not end the slice before it has `atLeast` values. */
  begin(atLeast = 0): void {
    this.leftWhenTimed = MAX_VALUES - atLeast;
    this.startedAt = this.env.now();
    this.checked = this.startedAt;
    this.stride = 1;
    this.untilCheck = 1;
    this.left = MAX_VALUES;
  }

  /** Number of values until the next clock reading. */
  get ahead(): number {
    return Math.min(this.untilCheck, this.left);
  }

  /** Counts values, at most `ahead`. Returns true if it is time to yield to the event loop. */
  count(values = 1): boolean {
    this.untilCheck -= values;
    this.left -= values;
    if (this.left === 0) return true;
    return this.untilCheck === 0 && this.check();
  }

  private check(): boolean {
    const now = this.env.now();
    this.stride = now - this.checked < SLOW_MS ? Math.min(this.stride * 2, MAX_STRIDE) : 1;
    this.untilCheck = this.stride;
    this.checked = now;
    const elapsed = now - this.startedAt;
    // Even at the end of a shared slice, a fast source fills a batch.
    if (elapsed < SLOW_MS || this.left > this.leftWhenTimed) return false;
    return this.env.isSliceOver?.() ?? elapsed >= SLICE_MS;
  }
}

/** The clock and the event loop, as far as pulling needs them. */
export interface EventLoop {
  /** Milliseconds since any fixed moment. */
  now(): number;
  /** Present if the work shares the time slice of its thread's pools. Otherwise, it has a slice of its own. */
  isSliceOver?(): boolean;
  /** Calls `resume` once in a later macrotask. Returns a function that cancels the call. */
  yieldToLoop(resume: () => void): () => void;
}
