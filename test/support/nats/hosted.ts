import { randomUUID } from 'node:crypto';
import { type ServeWorkersOptions, serveWorkers } from 'rearguard/nats';
import { lastValueFrom, type Observable, toArray } from 'rxjs';
import { onTestFinished } from 'vitest';
import { natsWorker } from './runs.js';

/** Starts a host of a new pool in this process, until the test ends. `pool` has the options that lead a controller to it. */
export function hosted(connection: string, options: Partial<ServeWorkersOptions> = {}) {
  const pool = { connection, name: options.name ?? randomUUID() };
  const host = serveWorkers({ ...pool, worker: natsWorker, size: 1, concurrency: 4, ...options });
  onTestFinished(() => host.terminate().catch(() => undefined));
  return { pool, host };
}

export const numbers = (length: number): number[] => Array.from({ length }, (_, n) => n);

export const resultsOf = <R>(pool$: Observable<R>): Promise<R[]> => lastValueFrom(pool$.pipe(toArray()));

/** Resolves with the error of a run, or with its results if it has none. */
export const endOf = (pool$: Observable<unknown>): Promise<unknown> => resultsOf(pool$).catch((error) => error);
