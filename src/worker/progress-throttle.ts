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
    if (waitMs > 0) this.cancelTimer ??= (this.env.startTimer ?? startTimeout)(() => this.flush(), waitMs);
    else this.flush();
  }

  /** Sends the report that waits, if any. */
  flush(): void {
    this.cancelTimer?.();
    this.cancelTimer = undefined;
    if (!this.isWaiting) return;
    this.isWaiting = false;
    this.nextAt = Math.max(this.nextAt, this.env.now() - (BURST - 1) * INTERVAL_MS) + INTERVAL_MS;
    this.send(this.latest);
  }
}
