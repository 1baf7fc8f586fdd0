import { createPool, pullFrom, solveWith, type WorkerOf } from 'rearguard';
import { lastValueFrom, toArray } from 'rxjs';
import type solver from './row.worker.ts';

const worker: WorkerOf<typeof solver> = new URL('./row.worker.ts', import.meta.url);
const pool = createPool(worker, { size: 1 });

/** Simulates a parser that reuses one object for all rows. */
function* parsed() {
  const row = { id: 0, name: '' };
  for (const name of ['one', 'two', 'three']) {
    row.id++;
    row.name = name;
    yield row;
  }
}

/** Copies each row, so that tasks share nothing. */
function* rows() {
  for (const row of parsed()) yield structuredClone(row);
}

console.log(await lastValueFrom(pullFrom(rows).pipe(solveWith(pool), toArray())));
await pool.close();
