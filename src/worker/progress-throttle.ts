import type { ThreadEnv } from './thread-env.js';

const INTERVAL_MS = 50;
/** Reports that may follow each other at once. No timer could send the second of two before a long computation. */
const BURST = 10;

function startTimeout(work: () => void, ms: number): () => void {
  const timer = setTimeout(work, ms);
  return () => clearTimeout(timer);
}

/** Limits how often one attempt sends its progress, like a token bucket. Of the reports that wait, the latest wins. */
export class ProgressThrottle {
  private latest: unknown;
  private isWaiting = false;
  private nextAt = Number.NEGATIVE_INFINITY;
  private cancelTimer: (() => void) | undefined;
  private readonly env: ThreadEnv;
  private readonly send: (value: unknown) => void;

  constructor(env: ThreadEnv, send: (value: unknown) => void) {
    this.env = env;
    this.send = send;
  }

  report(value: unknown): void {
    const waitMs = this.nextAt - this.env.now();
    this.latest = value;
    this.isWaiting = true;
    if (waitMs > 0) {
      // A value that the timer cannot send goes on waiting, and fails the attempt at its end.
      this.cancelTimer ??= (this.env.startTimer ?? startTimeout)(() => {
        this.isWaiting = this.flush() !== undefined;
      }, waitMs);
      return;
    }
    const failure = this.flush();
    if (failure) throw failure.error;
  }

  /** Sends the report that waits, if any. Returns the error if it cannot be cloned. */
  flush(): { readonly error: unknown } | undefined {
    this.cancelTimer?.();
    this.cancelTimer = undefined;
    if (!this.isWaiting) return undefined;
    this.isWaiting = false;
    this.nextAt = Math.max(this.nextAt, this.env.now() - (BURST - 1) * INTERVAL_MS) + INTERVAL_MS;
    try {
      return void this.send(this.latest);
    } catch (error) {
      return { error };
    }
  }
}
