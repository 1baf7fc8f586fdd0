import type { Subscription } from 'rxjs';
import type { Outage } from '../workers/crew.js';
import type { Ending } from './pool-types.js';
import { noWorkersError } from './worker-events.js';

/**
 * Calls wait so long in an outage. To refuse them at once would let a loop that tries again starve the event loop, and
 * with it the start of the next worker.
 */
const REVIEW_MS = 250;

export interface WaitingPool {
  readonly outageTimeout: number;
  now(): number;
  after(ms: number, work: () => void): Subscription;
  outage(): Outage | undefined;
  /** Whether the workers are up. */
  isReady(): boolean;
  /** Why the pool takes no more tasks. */
  refusal(): Ending;
  /** Whether tasks wait for a worker. */
  hasQueued(): boolean;
  failCalls(error: unknown): void;
  failStreams(error: unknown): void;
  changed(): void;
}

/** Settles `pool.ready`, and ends the wait of calls and streams if no worker can be started. */
export class WaitingForWorkers {
  private pending: { readonly promise: Promise<void>; settle(ending: Ending): void } | undefined;
  private timer: Subscription | undefined;
  private readonly pool: WaitingPool;

  constructor(pool: WaitingPool) {
    this.pool = pool;
  }

  /** Whether a promise of `ready` has not settled. */
  get isAwaited(): boolean {
    return this.pending !== undefined;
  }

  ready(): Promise<void> {
    if (this.pending) return this.pending.promise;
    let settle!: (ending: Ending) => void;
    const promise = new Promise<void>((resolve, reject) => {
      settle = (ending) => (ending ? reject(ending.error) : resolve());
    });
    // To read the property is not to await it.
    promise.catch(() => undefined);
    this.pending = { promise, settle };
    this.pool.changed();
    return promise;
  }

  /** Must be called after each change of the pool. */
  update(): void {
    const { pool } = this;
    if (this.pending && (pool.refusal() || pool.isReady())) this.settle(pool.refusal());
    if (!this.timer && !pool.outage()) return;
    if (this.pending || pool.hasQueued()) this.timer ??= pool.after(REVIEW_MS, () => this.review());
    else {
      this.timer?.unsubscribe();
      this.timer = undefined;
    }
  }

  private review(): void {
    const { pool } = this;
    const outage = pool.outage();
    this.timer = undefined;
    if (!outage) return;
    const error = noWorkersError(outage.loss);
    if (pool.now() - outage.since >= pool.outageTimeout) {
      this.settle({ error });
      pool.failStreams(error);
    }
    pool.failCalls(error);
    pool.changed();
  }

  private settle(ending: Ending): void {
    this.pending?.settle(ending);
    this.pending = undefined;
  }
}
