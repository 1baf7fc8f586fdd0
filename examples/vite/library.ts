import { createPool, type WorkerOf } from 'rearguard';
import type solver from './primes.worker.ts';
import PrimesWorker from './primes.worker.ts?worker&inline';

const worker: WorkerOf<typeof solver> = () => new PrimesWorker();

export const openPool = () => createPool(worker, { size: 2 });
