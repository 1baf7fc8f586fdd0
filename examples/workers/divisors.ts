import { createPool, pullFrom, solveWith, type WorkerOf } from 'rearguard';
import { lastValueFrom, map, take, toArray } from 'rxjs';
import type solver from './divisors.worker.ts';

const worker: WorkerOf<typeof solver> = new URL('./divisors.worker.ts', import.meta.url);
const pool = createPool(worker, { size: 2 });

const all$ = pullFrom([6, 28]).pipe(solveWith(pool), toArray());
const sums = new Map<number, number>();
for (const { number, divisor } of await lastValueFrom(all$)) {
  sums.set(number, (sums.get(number) ?? 0) + divisor);
}
console.log(sums.get(6), sums.get(28));

// After five results, `take` unsubscribes, and the generator in the worker is closed.
const first$ = pullFrom([2 ** 40]).pipe(
  solveWith(pool),
  map(({ divisor }) => divisor),
  take(5),
  toArray(),
);
console.log(await lastValueFrom(first$));

await pool.close();
