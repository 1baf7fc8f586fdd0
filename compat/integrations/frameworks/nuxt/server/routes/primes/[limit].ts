import { createPool, sharedPool, type WorkerOf } from 'rearguard';

const worker: WorkerOf<typeof import('../../primes.worker')> = new URL(
  '../../primes.worker.ts',
  import.meta.url,
);
const pool = sharedPool('primes', () => createPool(worker));

export default defineEventHandler(async (event) => ({
  primes: await pool.run(Number(getRouterParam(event, 'limit'))),
}));
