import { appendFile } from 'node:fs/promises';
import { batch, drainOnSignals, mapAsync, type WorkerOf, workerPool } from 'rearguard';
import { map } from 'rxjs';
import type solver from './primes.worker.ts';

const worker: WorkerOf<typeof solver> = new URL('./primes.worker.ts', import.meta.url);

function* limits() {
  for (let limit = 1; ; limit++) yield limit;
}

const pool$ = workerPool({
  scheduler: limits,
  worker,
  onInterrupted: ({ done }) => console.log(`Interrupted after ${done} tasks`),
});
drainOnSignals(pool$);

pool$
  .pipe(
    map(({ limit, count }) => `${limit},${count}\n`),
    batch({ count: 100 }),
    mapAsync((rows) => appendFile('primes.csv', rows.join(''))),
  )
  .subscribe({ complete: () => console.log('All results are saved') });
