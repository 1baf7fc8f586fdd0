import { createPool, pullFrom, solveWith, type WorkerOf } from 'rearguard';
import { lastValueFrom, toArray } from 'rxjs';

const worker: WorkerOf<typeof import('./words.worker.js')> = new URL('./words.worker.js', import.meta.url);
const pool = createPool(worker);

console.log(
  await lastValueFrom(
    pullFrom(['now three words', 'one', 'two words']).pipe(solveWith(pool, { ordered: true }), toArray()),
  ),
);

await pool.close();
