import { type WorkerOf, workerPool } from 'rearguard';
import type solver from './primes.worker.ts';

const worker: WorkerOf<typeof solver> = new URL('./primes.worker.ts', import.meta.url);

const pool$ = workerPool({
  scheduler: [10, -1, 100],
  worker,
  ordered: true,
  deadLetters: ({ task, error }) => console.log(`Skipped ${task}: ${error.message}`),
});

pool$.subscribe(({ limit, count }) => console.log(`${count} primes below ${limit}`));
