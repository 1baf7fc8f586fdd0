import { type WorkerOf, workerPool } from 'rearguard';
import type solver from './primes.worker.js';

// Vite only finds and bundles the worker if the expression is written exactly like this.
const worker: WorkerOf<typeof solver> = () =>
  new Worker(new URL('./primes.worker.ts', import.meta.url), { type: 'module' });
const primes$ = workerPool({
  scheduler: [10, 100, 1_000, 10_000],
  worker,
  ordered: true,
});

const output = document.querySelector('output');
const counts: number[] = [];
primes$.subscribe({
  next: (count) => counts.push(count),
  error: (error) => output?.replaceChildren(String(error)),
  complete: () => output?.replaceChildren(`primes: ${counts.join(', ')}`),
});
