import { createPool, sharedPool, type WorkerOf } from 'rearguard';
import type { Route } from './+types/primes';

const worker: WorkerOf<typeof import('../primes.worker')> = new URL(
  '../primes.worker.ts',
  import.meta.url,
);
const pool = sharedPool('primes', () => createPool(worker));

export async function loader({ params }: Route.LoaderArgs) {
  return Response.json({ primes: await pool.run(Number(params.limit)) });
}
