import { createPool, mapAsync, pullFrom } from 'rearguard';
import { filter, firstValueFrom, lastValueFrom } from 'rxjs';

const pool = createPool(new URL('./primes.worker.ts', import.meta.url), { size: 1 });

async function count(name: string, priority: number, signal?: AbortSignal) {
  await pool.run(500_000, { priority, signal });
  console.log(name);
}

// `priority` has no effect against tasks of `solveWith`, so the background work uses `run` too.
// Keep its tasks short, because an urgent call does not interrupt them.
const background = lastValueFrom(
  pullFrom(['first', 'second', 'third']).pipe(
    mapAsync((name, { signal }) => count(name, -1, signal), { concurrency: 4 }),
  ),
);

// For the demonstration only, let a queue build up.
pool.pause();
await firstValueFrom(pool.status$.pipe(filter(({ queued }) => queued === 3)));
const urgent = count('urgent', 0);
pool.resume();

await Promise.all([background, urgent]);
await pool.close();
