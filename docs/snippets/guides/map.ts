import { createPool, pullFrom, solveWith, type WorkerOf } from 'rearguard';
import { lastValueFrom, toArray } from 'rxjs';
import type solver from './words.worker.js';

const worker: WorkerOf<typeof solver> = new URL('./words.worker.js', import.meta.url);
const pool = createPool(worker);

const counts$ = pullFrom(['now three words', 'one', 'two words']).pipe(solveWith(pool, { ordered: true }));
console.log(await lastValueFrom(counts$.pipe(toArray())));

await pool.close();
