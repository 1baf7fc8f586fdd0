import type { APIRoute } from 'astro';
import { openPool, sharedPool } from 'rearguard';

const pool = sharedPool('primes', () =>
  openPool<typeof import('../../primes.worker')>(
    new URL('../../primes.worker.ts', import.meta.url),
  ),
);

export const GET: APIRoute = async ({ params }) =>
  Response.json({ primes: await pool.run(Number(params.limit)) });
