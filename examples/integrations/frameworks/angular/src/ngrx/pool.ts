import { createPool, type WorkerOf } from 'rearguard';

const worker: WorkerOf<typeof import('./primes.worker')> = () =>
  new Worker(new URL('./primes.worker', import.meta.url));

// Only the latest request matters, so one worker is enough.
export const pool = createPool(worker, { size: 1 });
