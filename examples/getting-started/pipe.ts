import { setTimeout as sleep } from 'node:timers/promises';
import { batch, mapAsync, pullFrom, solveWith, type WorkerOf } from 'rearguard';
import { take } from 'rxjs';
import type solver from './primes.worker.ts';

const worker: WorkerOf<typeof solver> = new URL('./primes.worker.ts', import.meta.url);

function* limits() {
  for (let limit = 1; ; limit++) yield limit;
}

pullFrom(limits) // endless, but read on demand
  .pipe(
    solveWith(worker), // on all cores
    batch({ count: 1_000 }), // arrays of 1,000 results
    mapAsync((rows) => sleep(200, rows.length)), // a slow database
    take(2),
  )
  .subscribe((saved) => console.log(`Saved ${saved} rows`));
