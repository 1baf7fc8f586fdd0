import { openPool, sharedPool } from 'rearguard';
import type { Route } from './+types/primes';

const pool = sharedPool('primes', () =>
  openPool<typeof import('../primes.worker')>(new URL('../primes.worker.ts', import.meta.url)),
);

export async function loader({ params }: Route.LoaderArgs) {
  return Response.json({ primes: await pool.run(Number(params.limit)) });
}
