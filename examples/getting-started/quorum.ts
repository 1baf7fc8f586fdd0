import { pullFrom, type WorkerOf, workerPool } from 'rearguard';
import { filter, take } from 'rxjs';
import type solver from './primes.worker.ts';

const worker: WorkerOf<typeof solver> = new URL('./primes.worker.ts', import.meta.url);

function* limits() {
  for (let limit = 1; ; limit++) yield limit;
}

// The endless source is read only while the pool has capacity.
const scheduler = pullFrom(limits).pipe(take(5_000));
const pool$ = workerPool({ scheduler, worker });

pool$.subscribe({ complete: () => console.log('Complete') });

pool$.quorum$.pipe(filter(({ allStopped }) => allStopped)).subscribe(() => console.log('All stopped'));
