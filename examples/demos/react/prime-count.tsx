import { pool } from './pool.js';
import { useTask } from './use-task.js';

export function PrimeCount({ limit }: { limit: number }) {
  const outcome = useTask(pool, limit);
  if (!outcome) return <output>Counting</output>;
  return <output>{outcome.error?.message ?? `${outcome.result} primes`}</output>;
}
