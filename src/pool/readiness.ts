import {
  distinctUntilChanged,
  EMPTY,
  filter,
  interval,
  map,
  merge,
  of,
  Subject,
  startWith,
  switchMap,
  take,
} from 'rxjs';
import type { Outage } from '../workers/circuit-breaker.js';
import type { PoolParts } from './pool-types.js';
import { noWorkersError } from './worker-events.js';

/**
 * How long calls wait during an outage, in which no worker can be started. If they were rejected immediately, a retry
 * loop would starve the event loop, and the next worker could never start.
 */
const REJECT_MS = 250;

/** How long streams and `waitUntilReady()` wait during an outage. */
const OUTAGE_MS = 5_000;

type Failure = { readonly error: unknown };

/** Settles `pool.waitUntilReady()`, and fails the calls and streams that are waiting while no worker can be started. */
export class WaitingForWorkers {
  private pending: Promise<void> | undefined;
  private readonly timedOut$ = new Subject<Failure>();
  private readonly pool: PoolParts;

  constructor(pool: PoolParts) {
    this.pool = pool;
    const { outage$ } = pool.workers.breaker;
    const isWaiting$ = pool.changed$.pipe(
      startWith(undefined),
      map(() => this.isAwaited || (pool.dispatcher.queued > 0 && !pool.dispatcher.isPaused)),
    );
    outage$
      .pipe(
        switchMap((outage) => (outage ? isWaiting$ : of(false))),
        distinctUntilChanged(),
        switchMap((isWaiting) => (isWaiting ? interval(REJECT_MS, pool.clock) : EMPTY)),
      )
      .subscribe(() => this.failWaiting(outage$.value as Outage));
  }

  /** Whether a promise returned by `ready` is pending. */
  get isAwaited(): boolean {
    return this.pending !== undefined;
  }

  ready(): Promise<void> {
    if (this.pending) return this.pending;
    const { pool } = this;
    const decided$ = pool.changed$.pipe(
      map(() => pool.rejection()),
      filter((failure) => failure !== undefined || pool.workers.isReady),
    );
    const promise = new Promise<void>((resolve, reject) => {
      merge(decided$, this.timedOut$)
        .pipe(take(1))
        .subscribe((failure) => {
          this.pending = undefined;
          if (failure) reject(failure.error);
          else resolve();
          pool.changed();
        });
    });
    // Calling `pool.waitUntilReady()` without awaiting it must not cause an unhandled rejection.
    promise.catch(() => undefined);
    this.pending = promise;
    pool.changed();
    return promise;
  }

  private failWaiting({ loss, since }: Outage): void {
    const { pool } = this;
    const error = noWorkersError(loss);
    if (pool.clock.now() - since >= OUTAGE_MS) {
      this.timedOut$.next({ error });
      if (!pool.dispatcher.isPaused) pool.streams.cancelWaiting(error);
    }
    pool.calls.cancelWaiting(error);
  }
}
