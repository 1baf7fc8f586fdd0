import { fromDemand, type WorkerOf, workerPool } from 'rearguard';
import { concatAll, concatMap, count, takeWhile } from 'rxjs';
import type solver from './primes.worker.js';

const worker: WorkerOf<typeof solver> = new URL('./primes.worker.js', import.meta.url);

// Stands in for a database query with a LIMIT.
const table = Array.from({ length: 5_000 }, (_, row) => row);
const nextRows = async (wanted: number) => table.splice(0, wanted);

const scheduler = fromDemand((demand$) =>
  demand$.pipe(
    concatMap((wanted) => nextRows(wanted)),
    takeWhile((rows) => rows.length > 0),
    concatAll(),
  ),
);

workerPool({ scheduler, worker })
  .pipe(count())
  .subscribe((solved) => console.log(`Solved ${solved} tasks`));
