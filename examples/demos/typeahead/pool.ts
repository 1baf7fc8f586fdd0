import { createPool, pullFrom, sharedPool, solveWith, type WorkerOf } from 'rearguard';
import { scan, startWith } from 'rxjs';
import { addShard, NEW_SEARCH, tasksFor } from './search.js';
import type solver from './search.worker.js';

const worker: WorkerOf<typeof solver> = () =>
  new Worker(new URL('./search.worker.ts', import.meta.url), { type: 'module' });

export const pool = sharedPool('cities', () =>
  createPool(worker, { size: Math.min(navigator.hardwareConcurrency, 4), gracePeriod: 2_000 }),
);

/** Emits the best matches so far after each shard. Unsubscribing cancels the remaining shards. */
export function search(query: string) {
  // With `ordered`, equally good matches are ranked the same way every time.
  return pullFrom(tasksFor(query)).pipe(
    solveWith(pool, { ordered: true }),
    scan(addShard, NEW_SEARCH),
    startWith(NEW_SEARCH),
  );
}
