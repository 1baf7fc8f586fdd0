import {
  distinctUntilChanged,
  EMPTY,
  filter,
  interval,
  map,
  merge,
  type Observable,
  of,
  type SchedulerLike,
  Subject,
  startWith,
  switchMap,
  take,
} from 'rxjs';
import type { Outage } from '../workers/circuit-breaker.js';
import type { Supervisor } from '../workers/supervisor.js';
import { noWorkersError } from './worker-events.js';

/**
 * How long calls wait during an outage. If they were rejected immediately, a retry loop would starve the event loop, and
 * the next worker could never start.
 */
const REJECT_MS = 250;

type Failure = { readonly error: unknown };

export interface WaitingPool {
  readonly workers: Supervisor;
  readonly clock: SchedulerLike;
  readonly outageTimeout: number;
  /** Emits after each change of the pool. */
  readonly changed$: Observable<void>;
  changed(): void;
  /** Why the pool accepts no more tasks, if it does not. */
  rejection(): Failure | undefined;
  /** Whether tasks are waiting for a worker. */
  hasQueued(): boolean;
  failCalls(error: unknown): void;
  failStreams(error: unknown): void;
}

/** Settles `pool.ready`, and fails the calls and streams that are waiting while no worker can be started. */
export class WaitingForWorkers {
  private pending: Promise<void> | undefined;
  private readonly timedOut$ = new Subject<Failure>();
  private readonly pool: WaitingPool;

  constructor(pool: WaitingPool) {
    this.pool = pool;
    const { outage$ } = pool.workers.breaker;
    const isWaiting$ = pool.changed$.pipe(
      startWith(undefined),
      map(() => this.isAwaited || pool.hasQueued()),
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
    // Reading `pool.ready` without awaiting it must not cause an unhandled rejection.
    promise.catch(() => undefined);
    this.pending = promise;
    pool.changed();
    return promise;
  }

  private failWaiting({ loss, since }: Outage): void {
    const { pool } = this;
    const error = noWorkersError(loss);
    if (pool.clock.now() - since >= pool.outageTimeout) {
      this.timedOut$.next({ error });
      pool.failStreams(error);
    }
    pool.failCalls(error);
  }
}
