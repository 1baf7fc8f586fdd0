import { json } from '@sveltejs/kit';
import { openPool, sharedPool } from 'rearguard';

const pool = sharedPool('primes', () =>
  openPool<typeof import('./primes.worker')>(new URL('./primes.worker.ts', import.meta.url)),
);

export async function GET({ params }) {
  return json({ primes: await pool.run(Number(params.limit)) });
}
