/** Maximum number of tasks to skip spinning for after repeated misses. */
const MAX_SKIPS = 64;

/**
 * Keeps a thread awake between tasks that arrive one by one in quick succession. Waking a thread can take longer, and more processor time, than a small task.
 * After each miss it skips spinning for more tasks, because the thread that sends the next task may need the processor.
 */
export class SpinWait {
  private idleSince = Number.NEGATIVE_INFINITY;
  private wasQuick = false;
  /** End of the latest spin; 0 if the thread has not spun since the last work. */
  private spinUntil = 0;
  private isSpinning = false;
  /** Number of tasks left to skip before spinning again. */
  private skips = 0;
  private penalty = 0;
  private readonly ms: number;
  private readonly now: () => number;
  private readonly later: (work: () => void) => void;
  private readonly spin = (): void => {
    this.isSpinning = this.now() < this.spinUntil;
    if (this.isSpinning) this.later(this.spin);
  };

  /**
   * @param ms - how long the thread spins after a task
   * @param later - runs a function in the next turn of the event loop, which keeps the loop from sleeping
   */
  constructor(ms: number, now: () => number, later: (work: () => void) => void) {
    this.ms = ms;
    this.now = now;
    this.later = later;
  }

  /** Records that work has arrived after an idle time. */
  gotWork(now: number): void {
    if (now < this.spinUntil) this.penalty = Math.max(0, this.penalty - 1);
    else if (this.spinUntil > 0) this.skips = this.penalty = Math.min(MAX_SKIPS, 2 * this.penalty + 1);
    // The limit is doubled because a sleeping thread takes about as long again to wake up.
    this.wasQuick = now - this.idleSince < 2 * this.ms;
    this.spinUntil = 0;
  }

  /** Records that the thread has become idle, and spins if it is likely to pay off. */
  becameIdle(now: number): void {
    this.idleSince = now;
    if (this.skips > 0) this.skips--;
    else if (this.wasQuick) this.startSpinning(now + this.ms);
  }

  private startSpinning(spinUntil: number): void {
    this.spinUntil = spinUntil;
    if (this.isSpinning) return;
    this.isSpinning = true;
    this.later(this.spin);
  }
}
