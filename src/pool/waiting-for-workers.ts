// The promises and the tasks of a pool that wait for a worker to start.

import {
  distinctUntilChanged,
  EMPTY,
  filter,
  first,
  firstValueFrom,
  interval,
  map,
  merge,
  of,
  Subject,
  startWith,
  switchMap,
  take,
  tap,
} from 'rxjs';
import { isWorkerFileNotFound, SpawnError } from '../errors.js';
import type { Ending } from '../operators/pausable-observable.js';
import type { Outage } from '../workers/circuit-breaker.js';
import type { Loss } from '../workers/link.js';
import type { Shutdown, ShutdownEngine } from './shutdown.js';

export const noWorkersError = ({ reason, cause }: Loss): SpawnError =>
  new SpawnError(isWorkerFileNotFound(cause) ? cause.message : `no worker could be started: the last one ${reason}`, {
    cause,
  });

/**
 * How long calls wait during an outage, in which no worker can be started. If they were rejected immediately, a retry
 * loop would starve the event loop, and the next worker could never start.
 */
const REJECT_MS = 250;

/** How long streams and `waitUntilReady()` wait during an outage. */
const OUTAGE_MS = 5_000;

/** Waits for workers to start, and fails the calls and streams that are waiting while none can be started. */
export class WaitingForWorkers {
  private pending: Promise<void> | undefined;
  private readonly timedOut$ = new Subject<Ending>();
  /** Number of pending calls of `recycleWorkers`. */
  private pendingRecycles = 0;
  private readonly engine: ShutdownEngine & { readonly shutdown: Shutdown };

  constructor(engine: WaitingForWorkers['engine']) {
    this.engine = engine;
    const { outage$ } = engine.workers.breaker;
    const isWaiting$ = engine.changed$.pipe(
      startWith(undefined),
      map(() => this.pending !== undefined || (engine.dispatcher.queued > 0 && !engine.dispatcher.isPaused)),
    );
    outage$
      .pipe(
        switchMap((outage) => (outage ? isWaiting$ : of(false))),
        distinctUntilChanged(),
        switchMap((isWaiting) => (isWaiting ? interval(REJECT_MS, engine.clock) : EMPTY)),
      )
      .subscribe(() => this.failWaiting(outage$.value as Outage));
  }

  /** Whether a promise is pending, which keeps the process alive. */
  get isPending(): boolean {
    return this.pending !== undefined || this.pendingRecycles > 0;
  }

  ready(): Promise<void> {
    if (this.pending) return this.pending;
    const { engine } = this;
    const decided$ = engine.changed$.pipe(
      map(() => engine.shutdown.rejection()),
      filter((failure) => failure !== undefined || engine.workers.isReady),
    );
    const promise = new Promise<void>((resolve, reject) => {
      merge(decided$, this.timedOut$)
        .pipe(take(1))
        .subscribe((failure) => {
          this.pending = undefined;
          if (failure) reject(failure.error);
          else resolve();
          engine.changed();
        });
    });
    // Calling `pool.waitUntilReady()` without awaiting it must not cause an unhandled rejection.
    promise.catch(() => undefined);
    this.pending = promise;
    engine.changed();
    return promise;
  }

  /** Resolves once the workers that are outdated now have been replaced. See `Pool.recycleWorkers`. */
  async replaced(): Promise<void> {
    const { engine } = this;
    const { workers, shutdown, changed$ } = engine;
    const until = (isDone: () => boolean) =>
      changed$.pipe(
        startWith(undefined),
        tap(() => shutdown.throwIfClosing()),
        first(isDone),
      );
    const outdated = workers.all.filter((worker) => worker.isOutdated);
    const replaced$ = until(() => !workers.all.some((worker) => outdated.includes(worker))).pipe(
      // Workers that start later are not waited for: with `recycle.maxTasks`, there may always be one.
      map(() => workers.all.map(({ slot }) => slot)),
      switchMap((slots) =>
        until(() => !workers.active.some(({ isStarting, slot }) => isStarting && slots.includes(slot))),
      ),
      map(() => workers.isAllDown && workers.breaker.lastFailure),
    );
    this.pendingRecycles++;
    try {
      engine.changed();
      const failure = await firstValueFrom(replaced$);
      if (failure) throw noWorkersError(failure.loss);
    } finally {
      this.pendingRecycles--;
      engine.changed();
    }
  }

  private failWaiting({ loss, since }: Outage): void {
    const { engine } = this;
    const error = noWorkersError(loss);
    if (engine.clock.now() - since >= OUTAGE_MS) {
      this.timedOut$.next({ error });
      const { isPaused, streams } = engine.dispatcher;
      if (!isPaused)
        for (const { id, output } of engine.streams.all) if (streams.get(id)?.queue.size) output.end(error);
    }
    engine.calls.cancelWaiting(error);
  }
}
