import { appendFile, writeFile } from 'node:fs/promises';
import { type WorkerOf, workerPool } from 'rearguard';
import type solver from './primes.worker.js';

const worker: WorkerOf<typeof solver> = new URL('./primes.worker.js', import.meta.url);

function* limits() {
  for (let limit = 10; limit <= 1_000; limit *= 10) yield limit;
}

await writeFile('primes.csv', 'limit,count\n');

const pool$ = workerPool({
  scheduler: limits,
  worker,
  ordered: true,
  processResult: async ({ limit, count }) => {
    await appendFile('primes.csv', `${limit},${count}\n`);
    return limit;
  },
});

pool$.subscribe({
  next: (limit) => console.log(`Saved ${limit}`),
  error: (error) => console.error(error),
});
