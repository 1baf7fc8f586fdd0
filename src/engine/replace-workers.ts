// Gives a stream on a lasting pool workers that have started after it, without failing the pool's other work.

import { first } from 'rxjs';
import type { ReplaceWorkers } from '../streams/middleware.js';
import type { OpenLink } from '../workers/link.js';
import type { PoolWorker } from '../workers/pool-worker.js';
import type { ShutdownEngine } from './shutdown.js';
import type { WaitingForWorkers } from './waiting-for-workers.js';

const takesTasks = ({ phase }: PoolWorker): boolean => phase === 'starting' || phase === 'ready';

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
    const next = isNewWorkerReady ? old.filter(({ phase }) => phase === 'ready') : [];
    if (next.length > 0) {
      dispatcher.transaction(() => {
        for (const worker of next) worker.retire();
      });
    }
    return !old.some(takesTasks);
  };
  const steps = engine.changed$.pipe(first(step, undefined)).subscribe(() => resolve());
  waiting
    .recycle()
    .then(resolve, reject)
    .finally(() => steps.unsubscribe());
  return { done, release: () => preload && preloads?.delete(preload) };
}
