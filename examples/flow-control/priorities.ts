import { createPool, pullFrom, solveWith, type WorkerOf } from 'rearguard';
import { lastValueFrom, toArray } from 'rxjs';
import type solver from './words.worker.ts';

const worker: WorkerOf<typeof solver> = new URL('./words.worker.ts', import.meta.url);
const pool = createPool(worker, {
  size: 1,
});
pool.pause();

const counts$ = pullFrom(['a', 'b b', 'c c c', 'd d d d']).pipe(
  solveWith(pool, {
    priority: (text) => (text.startsWith('c') ? 2 : text.startsWith('d') ? 1 : 0),
  }),
);
const counts = lastValueFrom(counts$.pipe(toArray()));
pool.resume();

console.log(await counts);

await pool.close();
