import { createPool, sharedPool, type WorkerOf } from 'rearguard';

const worker: WorkerOf<typeof import('./primes.worker')> = new URL(
  './primes.worker.ts',
  import.meta.url,
);

export const pool = sharedPool('primes', () => createPool(worker));
