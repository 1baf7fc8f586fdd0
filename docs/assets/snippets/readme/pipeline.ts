import { appendFile, writeFile } from 'node:fs/promises';
import { mapAsync, pullFrom, solveWith, type WorkerOf } from 'rearguard';
import { bufferCount, map } from 'rxjs';
import type solver from './primes.worker.js';

const worker: WorkerOf<typeof solver> = new URL('./primes.worker.js', import.meta.url);

function* limits() {
  for (let limit = 1; limit <= 5_000; limit++) yield limit;
}

await writeFile('primes.csv', 'limit,count\n');

pullFrom(limits)
  .pipe(
    solveWith(worker),
    map(({ limit, count }) => `${limit},${count}\n`),
    bufferCount(100),
    mapAsync((rows) => appendFile('primes.csv', rows.join(''))),
  )
  .subscribe({
    error: (error) => console.error(error),
    complete: () => console.log('Wrote primes.csv'),
  });
