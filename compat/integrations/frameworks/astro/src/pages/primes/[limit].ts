import type { APIRoute } from 'astro';
import { createPool, sharedPool, type WorkerOf } from 'rearguard';

const worker: WorkerOf<typeof import('../../primes.worker')> = new URL(
  '../../primes.worker.ts',
  import.meta.url,
);
const pool = sharedPool('primes', () => createPool(worker));

export const GET: APIRoute = async ({ params }) =>
  Response.json({ primes: await pool.run(Number(params.limit)) });
