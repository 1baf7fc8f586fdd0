import { solveWith } from 'rearguard';
import { lastValueFrom, of, toArray } from 'rxjs';
import { pool } from './pool';

/** Uses the pool for a single task, and for a stream of tasks. */
export async function describePrimes(limit: number): Promise<string> {
  const primes = await pool.run(limit);
  const [half, quarter] = await lastValueFrom(
    of(limit / 2, limit / 4).pipe(solveWith(pool, { ordered: true }), toArray()),
  );
  return `${primes} primes, ${half} in the first half, ${quarter} in the first quarter`;
}
