// Does for a pool that nobody closes what `close()` would: stops its workers gracefully, and reports their error.
//
// The workers stop when the program ends, which keeps the process alive for a moment. In that time, a timer with `unref`
// may fire that otherwise never would. If its call started a new worker, that would have to stop too, and so on for
// ever. So such a call is _held_: it gets a worker only if something else keeps the process alive.

import { distinctUntilChanged, EMPTY, first, map, noop, skipWhile, switchMap, takeUntil, timer } from 'rxjs';
import { signals } from '#platform';
import { reportUnheard } from '../backpressure/unheard-errors.js';
import { wallBackgroundClock } from '../base/platform/clocks.js';
import type { PoolEngine } from '../engine/topology.js';
import { isAbortError } from '../utils/abort-signals.js';
import { describeThrown } from '../utils/describe.js';
import type { Ending } from '../utils/ending.js';
import { setImmediate } from '../utils/timers.js';
import { beforeExit$ } from './before-exit.js';

/** A call may also come from the program's `beforeExit` listener. If it has one, this many stops hold no calls. */
const STOPS_WITHOUT_HOLD = 2;
/** How long calls are held once the workers are gone. It gives other pools time to stop too. */
const HOLD_MS = 1_000;

/** Watches for the end of the program until the pool has stopped. The pool stays open, in case the program goes on. */
export function stopAtExit(engine: PoolEngine): void {
  const { workers, shutdown } = engine;
  // The workers of a remote pool belong to other processes.
  if (engine.worker.kind === 'external') return;
  let pulledBefore: number | undefined;
  let stops = 0;
  const watch = workers.events$
    .pipe(
      // A pool that has never had a ready worker has run no task, so the program need not wait for its start.
      skipWhile(({ type }) => type !== 'ready'),
      // The listener keeps the pool in memory, so there is one only while it has something to do.
      map(() => workers.all.length > 0 || shutdown.state.deferredError !== undefined),
      distinctUntilChanged(),
      switchMap((isNeeded) => (isNeeded ? beforeExit$ : EMPTY)),
      takeUntil(shutdown.stopped$),
    )
    .subscribe(() => {
      const { deferredError } = shutdown.state;
      if (deferredError && workers.all.length === 0) {
        watch.unsubscribe();
        // Nobody awaits this rejection, so it ends the process like any uncaught error. A listener may only log it.
        signals?.markFailed();
        void Promise.reject(deferredError.error);
        return;
      }
      // The program's own `beforeExit` listener may still need these workers. So they stop only when that event comes
      // again, with no task in between. The immediate makes it come again.
      const { pulled } = engine.monitor.status();
      if (pulled !== pulledBefore) setImmediate(noop);
      else stopWorkers(engine, !signals?.hasOtherListener('beforeExit') || ++stops > STOPS_WITHOUT_HOLD);
      pulledBefore = pulled;
    });
}

function stopWorkers({ workers, dispatcher }: PoolEngine, holdsCalls: boolean): void {
  const { limits } = workers;
  const allowWorkers = (): void => dispatcher.transaction(() => workers.resize({ ...limits, min: 0 }));
  if (holdsCalls) {
    workers.events$
      .pipe(
        first(() => workers.all.length === 0),
        switchMap(() => timer(HOLD_MS, wallBackgroundClock)),
      )
      .subscribe(allowWorkers);
  }
  dispatcher.transaction(() => workers.stopUntilResized());
  if (!holdsCalls) allowWorkers();
}

/** Reports the error of a worker, if there is one, after a signal or `terminate()` has stopped the pool. */
export function reportUnclosed({ shutdown }: PoolEngine, deferredError: Ending): void {
  // A worker that fails because its work was cancelled has lost nothing else.
  if (!deferredError || isAbortError((deferredError.error as Error).cause)) return;
  reportUnheard(
    { hasFailed: shutdown.state.failure !== undefined },
    'REARGUARD_UNREPORTED_ERROR',
    `A pool has stopped with an error that only its close() throws. Fix this error: ${describeThrown(deferredError.error)}`,
  );
}
