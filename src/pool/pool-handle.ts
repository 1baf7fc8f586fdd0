// What signals and progress displays need of a pool, in the same form for a `Pool` and a `PoolObservable`.

import { map, type Observable, startWith } from 'rxjs';
import type { Downstream } from '../backpressure/downstream.js';
import type { PoolEngine } from '../engine/topology.js';
import { downstreamOf } from '../streams/result-streams.js';
import type { Pool } from './pool.js';
import type { SharedRun } from './shared-run.js';
import type { PoolObservable } from './worker-pool.js';

export interface PoolHandle {
  /** A `PoolObservable` runs until its subscribers are completed, which is after its last status. */
  readonly isRunning$: Observable<boolean>;
  /** The pipelines that still work on the last results. */
  readonly downstream: Downstream;
  /** The engine of the latest run, if there has been one. */
  readonly engine: PoolEngine | undefined;
  /** Closes or terminates all active runs. */
  readonly shutdown: SharedRun | PoolEngine['shutdown'];
  readonly options: { readonly stopTimeout: number };
}

/** Returns the handle of a pool, which may come from another copy of the package. Any other value has none. */
export function handleOf(pool: unknown): PoolHandle | undefined {
  // A `PoolObservable` has `shared`, and a `Pool` has `engine`. Other objects may use these names for something else.
  const { shared, engine }: Partial<PoolObservable<unknown> & Pool<unknown, unknown>> = Object(pool);
  if (shared?.downstream) {
    const { isRunning$, downstream, engine$, options } = shared;
    return { isRunning$, downstream, engine: engine$.value, shutdown: shared, options };
  }
  if (!engine?.streams) return undefined;
  const { shutdown, options } = engine;
  // `phase$` emits only at the engine's next change, so the current phase is also read on subscription.
  const isRunning$ = shutdown.phase$.pipe(
    startWith(undefined),
    map(() => shutdown.phase === 'running' || shutdown.phase === 'draining'),
  );
  return { isRunning$, downstream: downstreamOf(engine), engine, shutdown, options };
}
