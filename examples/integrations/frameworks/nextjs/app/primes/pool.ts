import { Worker } from 'node:worker_threads';
import { createPool, sharedPool, type WorkerOf } from 'rearguard';

const worker: WorkerOf<typeof import('./primes.worker')> = () =>
  new Worker(new URL('./primes.worker.ts', import.meta.url));

// `next dev` loads this module again after each edit, and gets the same pool.
export const pool = sharedPool('primes', () => createPool(worker));
