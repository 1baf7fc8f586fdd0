import { createPool, pullFrom, solveWith, type WorkerOf } from 'rearguard';
import { scan, startWith } from 'rxjs';
import { addShard, NEW_SEARCH, tasksFor } from './search.js';
import type solver from './search.worker.js';

const worker: WorkerOf<typeof solver> = () =>
  new Worker(new URL('./search.worker.ts', import.meta.url), { type: 'module' });

// The pool outlives the searches, so the workers index the data only once. Each has its own copy, hence the cap.
// In a component, call `pool.terminate()` when it is destroyed.
export const pool = createPool(worker, {
  size: Math.min(navigator.hardwareConcurrency, 4),
  // A worker that stays busy with a cancelled task is replaced. Indexing again is expensive, so wait longer than usual.
  gracePeriod: 2_000,
});

/** Emits the best matches so far after each shard. Unsubscribing cancels the remaining shards. */
export function search(query: string) {
  // With `ordered`, equally good matches are ranked the same way every time.
  return pullFrom(tasksFor(query)).pipe(
    solveWith(pool, { ordered: true }),
    scan(addShard, NEW_SEARCH),
    startWith(NEW_SEARCH),
  );
}
