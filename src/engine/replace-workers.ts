// Gives a stream on a lasting pool workers that have started after it, without failing the pool's other work.

import { first } from 'rxjs';
import type { ReplaceWorkers } from '../streams/middleware.js';
import type { OpenLink } from '../workers/link.js';
import type { PoolWorker } from '../workers/pool-worker.js';
import type { ShutdownEngine } from './shutdown.js';
import type { WaitingForWorkers } from './waiting-for-workers.js';

const takesTasks = ({ phase }: PoolWorker): boolean => phase === 'starting' || phase === 'ready';

/**
 * Whether other work would suffer if the first new worker had to take the place of an old one: broken code would cost
 * the only worker, and the task of a busy one may never end.
 */
function needsSpare({ calls, streams }: ShutdownEngine, old: readonly PoolWorker[]): boolean {
  // One of the streams is the one that asks.
  const hasOtherWork = calls.pending > 0 || streams.size > 1;
  const ready = old.filter(({ phase }) => phase === 'ready');
  return hasOtherWork && (ready.length === 1 || ready.every(({ load }) => load > 0));
}

/**
 * A rolling restart tries one new worker first, so broken code leaves the other old ones in service. But it would wait
 * for the running tasks of each old worker in turn, and those may never end. So once a new worker is ready, all old ones
 * retire together, and finish their tasks beside the stream.
 */
export function replaceWorkers(
  engine: ShutdownEngine & { readonly waiting: WaitingForWorkers },
  { preloads }: OpenLink,
  preload: string | undefined,
): ReturnType<ReplaceWorkers> {
  const { workers, dispatcher, waiting } = engine;
  if (preload) preloads?.add(preload);
  const old = workers.all.filter((worker) => worker.link);
  const { promise: done, resolve, reject } = Promise.withResolvers<void>();
  const step = (): boolean => {
    const isNewWorkerReady = workers.all.some((worker) => worker.phase === 'ready' && !old.includes(worker));
    const ready = isNewWorkerReady ? old.filter(({ phase }) => phase === 'ready') : [];
    // A retiring worker cannot use its free slots, so its successor must not wait for its tasks.
    const hasSeveralSlots = isNewWorkerReady && engine.options.concurrencyPerWorker > 1;
    const busy = hasSeveralSlots ? old.filter(({ load, countsAgainstSize }) => load > 0 && countsAgainstSize) : [];
    if (ready.length + busy.length > 0) {
      dispatcher.transaction(() => {
        for (const worker of busy) worker.replace();
        for (const worker of ready) worker.retire();
      });
    }
    return !old.some(takesTasks);
  };
  const steps = engine.changed$.pipe(first(step, undefined)).subscribe(() => resolve());
  if (needsSpare(engine, old)) workers.addSpare();
  const spares = workers.all.filter((worker) => !old.includes(worker));
  waiting
    .recycle()
    .then(resolve, reject)
    .finally(() => steps.unsubscribe());
  // The restart takes each worker that has begun to start for an old one.
  for (const spare of spares) spare.setOutdated(false);
  return { done, release: () => preload && preloads?.delete(preload) };
}
