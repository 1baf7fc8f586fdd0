import { QueueFullError } from '../../base/errors/error-classes.js';

export interface CallLimitConfig {
  /** Maximum number of `run()` calls that wait. */
  readonly maxQueue: number;
  /** Returns the number of calls that the workers can run at the same time. */
  running(): number;
  /** Returns the number of unsettled calls. */
  pending(): number;
  /** Runs `work` in a turn of its own. */
  later(work: () => void): void;
}

/** Limits how many `run()` calls a pool accepts, and lets callers wait until there is room for another one. */
export class CallLimit {
  private readonly config: CallLimitConfig;
  private readonly waiting: (() => void)[] = [];
  /** Callers that were told in this turn that there is room, and that have not called `run` yet. */
  private promised = 0;

  constructor(config: CallLimitConfig) {
    this.config = config;
  }

  /** Returns the error for one more call, or undefined if there is room for it. */
  refusal(): { readonly error: QueueFullError } | undefined {
    const { maxQueue, running, pending } = this.config;
    if (pending() < running() + maxQueue) return undefined;
    const message = `the pool is full: ${pending()} calls are unsettled (up to ${running()} run, maxQueue is ${maxQueue}): await pool.room before the call, or raise maxQueue`;
    return { error: new QueueFullError(maxQueue, message) };
  }

  /** Must be called after a call was added to the pending ones. */
  called(): void {
    if (this.promised > 0) this.promised--;
  }

  /** Resolves when there is room for another call. Callers are served in the order in which they came. */
  room(): Promise<void> {
    return new Promise((resolve) => {
      this.waiting.push(resolve);
      this.update();
    });
  }

  /** Tells as many callers as there is room for. Nobody waits any more if `isClosed`: their calls are refused at once. */
  update(isClosed = false): void {
    if (this.waiting.length === 0) return;
    const { maxQueue, running, pending } = this.config;
    const free = isClosed ? this.waiting.length : running() + maxQueue - pending() - this.promised;
    if (free <= 0) return;
    const next = this.waiting.splice(0, free);
    // Whoever was told calls `run` in this turn, or gives its place to others.
    if (this.promised === 0) {
      this.config.later(() => {
        this.promised = 0;
        this.update(isClosed);
      });
    }
    this.promised += next.length;
    for (const resolve of next) resolve();
  }
}
