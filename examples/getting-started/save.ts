import { appendFile, writeFile } from 'node:fs/promises';
import { mapAsync, type WorkerOf, workerPool } from 'rearguard';
import type solver from './primes.worker.ts';

const worker: WorkerOf<typeof solver> = new URL('./primes.worker.ts', import.meta.url);

await writeFile('primes.csv', 'limit,count\n');

workerPool({ scheduler: [10, 100, 1_000], worker, ordered: true })
  .pipe(
    mapAsync(async ({ limit, count }) => {
      await appendFile('primes.csv', `${limit},${count}\n`);
      return limit;
    }),
  )
  .subscribe((limit) => console.log(`Saved ${limit}`));
