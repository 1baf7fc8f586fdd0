import type { Subscription } from 'rxjs';
import type { PoolStatus } from '../base/contract/pool-status.js';

/** The waits that `stopTimeout` ends are over so many ms after it. */
const MARGIN_MS = 500;
/** Number of streams that the warning names. */
const NAMED = 5;

export interface StallClock {
  readonly sourceOptions: { readonly stopTimeout: number };
  now(): number;
  after(ms: number, work: () => void): Subscription;
}

/** Calls `warn` once if a pool that is closing has made no progress for longer than `stopTimeout`. */
export class StallWatch {
  private readonly pool: StallClock;
  private readonly warn: (ms: number) => void;
  private progressAt: number;
  private timer: Subscription | undefined;

  constructor(pool: StallClock, warn: (ms: number) => void) {
    this.pool = pool;
    this.warn = warn;
    this.progressAt = pool.now();
    this.check();
  }

  progressed(): void {
    this.progressAt = this.pool.now();
  }

  stop(): void {
    this.timer?.unsubscribe();
  }

  private check(): void {
    const { pool } = this;
    const limit = pool.sourceOptions.stopTimeout + MARGIN_MS;
    const left = this.progressAt + limit - pool.now();
    // A longer delay would overflow the timer.
    if (left > 0) this.timer = pool.after(Math.min(left, 2 ** 31 - 1), () => this.check());
    else this.warn(limit);
  }
}

/** Says what a closing pool waits for. `ofStreams` is what its streams wait for, apart from their tasks. */
export function stallWarning(ms: number, { inFlight, waitingRetry, workers }: PoolStatus, ofStreams: string[]): string {
  const starting = workers.filter(({ state }) => state === 'starting').length;
  const awaited = [
    ...ofStreams.slice(0, NAMED),
    ofStreams.length > NAMED && `${ofStreams.length - NAMED} more streams`,
    inFlight > 0 && `tasks in workers (${inFlight})`,
    waitingRetry > 0 && `the retry delay of tasks (${waitingRetry})`,
    starting > 0 && `the setup of workers (${starting})`,
  ].filter(Boolean);
  return (
    `the pool is closing, but has made no progress for ${ms} ms. It waits for ${awaited.join(', ') || 'a worker for its tasks'}. ` +
    'terminate() ends the wait. Do not await close() in code that the pool waits for'
  );
}
