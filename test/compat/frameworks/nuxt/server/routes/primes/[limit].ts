import { openPool, sharedPool } from 'rearguard';

const pool = sharedPool('primes', () =>
  openPool<typeof import('../../primes.worker')>(
    new URL('../../primes.worker.ts', import.meta.url),
  ),
);

export default defineEventHandler(async (event) => ({
  primes: await pool.run(Number(getRouterParam(event, 'limit'))),
}));
