import { discard } from '#codec';
import type { Outbox } from '../base/protocol/codec-types.js';
import type { LeaseId } from '../base/types/task.js';
import type { ThreadEnv } from './thread-env.js';

const INTERVAL_MS = 50;
/** Number of reports that may be sent in a burst. */
const BURST = 10;

function startTimeout(work: () => void, ms: number): () => void {
  const timer = setTimeout(work, ms);
  return () => clearTimeout(timer);
}

/**
 * Limits how often one attempt sends its progress, like a token bucket. While throttled, only the latest report is
 * kept.
 */
export class ProgressThrottle {
  private pending: { readonly value: unknown; readonly version: number | undefined } | undefined;
  private nextAt = Number.NEGATIVE_INFINITY;
  private cancelTimer: (() => void) | undefined;
  private readonly env: ThreadEnv;
  private readonly outbox: Outbox;
  private readonly lease: LeaseId;

  constructor(env: ThreadEnv, outbox: Outbox, lease: LeaseId) {
    this.env = env;
    this.outbox = outbox;
    this.lease = lease;
  }

  report(value: unknown): void {
    const waitMs = this.nextAt - this.env.now();
    discard(this.pending?.value);
    this.pending = { value, version: waitMs > 0 ? this.outbox.buffer?.deferProgress(this.lease, value) : 0 };
    if (waitMs > 0) this.cancelTimer ??= (this.env.startTimer ?? startTimeout)(() => this.flush(), waitMs);
    else this.flush();
  }

  /** Sends the pending report, if any. */
  flush(): void {
    const { pending } = this;
    this.cancelTimer?.();
    this.cancelTimer = this.pending = undefined;
    if (!pending) return;
    this.nextAt = Math.max(this.nextAt, this.env.now() - (BURST - 1) * INTERVAL_MS) + INTERVAL_MS;
    this.outbox.progress(this.lease, pending.value, pending.version);
    discard(pending.value);
  }
}
