import { fromDemand, type WorkerOf, workerPool } from 'rearguard';
import { concatAll, concatMap, lastValueFrom, reduce, takeWhile } from 'rxjs';
import type solver from './words.worker.ts';

const table = Array.from({ length: 5_000 }, (_, row) => `row number ${row}`);

/** Simulates a database query that returns up to `count` rows. */
async function nextRows(count: number): Promise<string[]> {
  return table.splice(0, count);
}

const rows = fromDemand<string>((demand$) =>
  demand$.pipe(
    concatMap((count) => nextRows(count)),
    takeWhile((batch) => batch.length > 0),
    concatAll(),
  ),
);

const worker: WorkerOf<typeof solver> = new URL('./words.worker.ts', import.meta.url);
const counts$ = workerPool({
  scheduler: rows,
  worker,
});

const words = await lastValueFrom(counts$.pipe(reduce((sum, count) => sum + count, 0)));
console.log(`${words} words in 5000 rows`);
