import { json } from '@sveltejs/kit';
import { createPool, sharedPool, type WorkerOf } from 'rearguard';

const worker: WorkerOf<typeof import('./primes.worker')> = new URL(
  './primes.worker.ts',
  import.meta.url,
);
const pool = sharedPool('primes', () => createPool(worker));

export async function GET({ params }) {
  return json({ primes: await pool.run(Number(params.limit)) });
}
