import { createPool, sharedPool, type WorkerOf } from 'rearguard';
import type solver from './primes.worker.js';

const worker: WorkerOf<typeof solver> = () =>
  new Worker(new URL('./primes.worker.ts', import.meta.url), { type: 'module' });

export const pool = sharedPool('primes', () => createPool(worker, { size: 2 }));
