// The promises and the tasks of a pool that wait for a worker to start.
//
// During an _outage_, no worker can be started, but the circuit breaker keeps trying. Queued calls are rejected soon.
// Streams and `waitUntilReady()` survive a short outage, and fail in a long one. If a page cannot load the worker's
// script, `waitUntilReady()` fails as soon as the calls do.

import {
  distinctUntilChanged,
  EMPTY,
  filter,
  interval,
  map,
  merge,
  noop,
  of,
  Subject,
  startWith,
  switchMap,
  take,
} from 'rxjs';
import { SERVER } from '#server';
import type { ProcessOrigin } from '../base/platform/types.js';
import { isWorkerFileNotFound, SpawnError } from '../errors.js';
import type { Ending } from '../utils/ending.js';
import type { Outage } from '../workers/circuit-breaker.js';
import type { Loss } from '../workers/link.js';
import type { Shutdown, ShutdownEngine } from './shutdown.js';

export const noWorkersError = ({ reason, cause }: Loss, what = 'no worker could be started'): SpawnError =>
  new SpawnError(isWorkerFileNotFound(cause) ? cause.message : `${what}: the last one ${reason}`, { cause });

/**
 * How long calls wait during an outage, in which no worker can be started. If they were rejected immediately, a retry
 * loop would starve the event loop, and the next worker could never start.
 */
const REJECT_MS = 250;

/** How long streams and `waitUntilReady()` wait during an outage. */
const OUTAGE_MS = 5_000;

/** Waits for workers to start, and fails the calls and streams that are waiting while none can be started. */
export class WaitingForWorkers {
  /** Shared by the pending calls of `waitUntilReady`. */
  private pending: Promise<void> | undefined;
  /** Rejects `pending` because of an outage. */
  private readonly timedOut$ = new Subject<Ending>();
  /** Shared by the pending calls of `recycleWorkers`. */
  private rollingRestart: Promise<void> | undefined;
  /** On a server, `origin.first` is the snapshot of the environment with which new workers start. */
  private readonly origin: ProcessOrigin | undefined;
  private readonly engine: ShutdownEngine & { readonly shutdown: Shutdown };

  /** Begins to watch for outages, during which a timer calls `failWaiting`. */
  constructor(engine: WaitingForWorkers['engine'], origin: ProcessOrigin | undefined) {
    this.origin = origin;
    this.engine = engine;
    const { outage$ } = engine.workers.breaker;
    // The tasks of a paused pool wait for `resume` and not for a worker, so they do not count.
    const isWaiting$ = engine.changed$.pipe(
      startWith(undefined),
      // `pending` is an unsettled `waitUntilReady()`.
      map(() => this.pending !== undefined || (engine.dispatcher.streams.queued > 0 && !engine.dispatcher.isPaused)),
    );
    // The timer runs only while there is an outage and something waits for a worker.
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
    return this.pending !== undefined || this.rollingRestart !== undefined;
  }

  /**
   * See `Pool.waitUntilReady`. Settles when the workers are ready, the pool closes or fails, or an outage lasts too
   * long.
   */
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
          // The promise no longer has to keep the process alive.
          engine.changed();
        });
    });
    // Calling `pool.waitUntilReady()` without awaiting it must not cause an unhandled rejection.
    promise.catch(noop);
    this.pending = promise;
    // `changed` keeps the process alive for the promise, and makes `decided$` check if the workers are already ready.
    engine.changed();
    return promise;
  }

  /**
   * Starts the rolling restart of `Pool.recycleWorkers`. A call during a restart starts it over, and shares its
   * promise. That settles when all workers are replaced, when new workers keep failing, or when the pool ends.
   */
  recycle(): Promise<void> {
    const { engine, origin } = this;
    const { workers, shutdown, solvers } = engine;
    // On a server, `origin.first` is the copy of `process.env` and the flags with which every worker starts. The
    // restart replaces it below, so the old copy is kept in case the new workers fail.
    const previousSnapshot = origin?.first;
    // Whether the pool has no use for new workers, usually because it was closed or has failed. A `finishing` run of
    // `workerPool` has only read all of its input, so it needs them until its last task has settled.
    const isEnding = (): boolean => (shutdown.state.step === 'finishing' ? !workers.isOpen : !!shutdown.rejection());
    this.rollingRestart ??= new Promise((resolve, reject) => {
      // If new workers keep failing, the first source emits the last failure as `loss`. If the restart succeeds, or the
      // pool ends first, `loss` is undefined.
      merge(workers.rollingRestartEnded$, engine.changed$.pipe(filter(isEnding)))
        .pipe(take(1))
        .subscribe((loss) => {
          this.rollingRestart = undefined;
          // If the restart was cut short, the remaining old workers are no longer due for replacement.
          for (const worker of workers.all) worker.setOutdated(false);
          // The new environment may be why the new workers have failed, so later ones get the previous one.
          if (SERVER && origin && loss) origin.first = previousSnapshot;
          // If no worker is running, none has reported the solver names of the new code, so forget the old names.
          if (!workers.all.some((worker) => worker.isRunning)) solvers.known = undefined;
          const failure = loss ? { error: noWorkersError(loss, 'no new worker could start') } : shutdown.state.failure;
          // A rejection could crash a graceful shutdown, so a failure is reported in only two cases:
          // - Nobody has closed the pool. `isOpen` stays true after a failure, although the pool is then ending.
          // - A `finishing` run, which is no longer open, still has tasks.
          if (failure && (shutdown.isOpen || !isEnding())) reject(failure.error);
          else resolve();
          engine.changed();
        });
    });
    // The steps below may end the restart synchronously, which clears the field.
    const { rollingRestart } = this;
    // Restart the workers with a new snapshot of the environment. A pool that is already ending skips this, and
    // `changed` below settles the promise.
    if (!isEnding()) {
      if (SERVER && origin) origin.first = origin.snapshot();
      engine.dispatcher.transaction(() => workers.recycleAll());
    }
    engine.changed();
    return rollingRestart;
  }

  /**
   * Runs every `REJECT_MS` of an outage while something waits for a worker. Rejects the queued calls, and after
   * `OUTAGE_MS` fails the other waiters too.
   */
  private failWaiting({ loss, since }: Outage): void {
    const { engine } = this;
    const error = noWorkersError(loss);
    // `timedOut$` rejects `waitUntilReady()`. A page may have a fallback for a script that it cannot load, so in that
    // case the promise is rejected without waiting for `OUTAGE_MS`.
    if (!SERVER && loss.atLoad) this.timedOut$.next({ error });
    if (engine.clock.now() - since >= OUTAGE_MS) {
      this.timedOut$.next({ error });
      const { isPaused, streams } = engine.dispatcher;
      // A stream fails only if it needs a worker now: it has queued tasks, and the pool is not paused.
      if (!isPaused) {
        for (const { id, output } of engine.streams.all) {
          if (streams.get(id)?.queue.size) output.cancel(error);
        }
      }
    }
    engine.calls.cancelWaiting(error);
  }
}
