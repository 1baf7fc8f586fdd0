import { createPool, pullFrom, solveWith, type WorkerOf } from 'rearguard';
import { lastValueFrom, toArray } from 'rxjs';
import { probeSupportedValues } from './supported-values.js';

const namedWorker: WorkerOf<typeof import('./workers/named.worker.js')> = () =>
  new Worker(new URL('./workers/named.worker.ts', import.meta.url), { type: 'module' });

export async function namedSolvers(): Promise<unknown[]> {
  const named = createPool(namedWorker, { size: 1 });
  const results = await Promise.all([named.solver('double').run(2), named.solver('negate').run(2)]);
  await named.close();
  return results;
}

const anyWorker: WorkerOf<typeof import('./workers/any.worker.js')> = () =>
  new Worker(new URL('./workers/any.worker.ts', import.meta.url), { type: 'module' });
const openAny = (size: number) => createPool(anyWorker, { size });

export async function supportedValues(): Promise<Record<string, string>> {
  const pool = openAny(1);
  return probeSupportedValues((value) => pool.run({ do: 'echo', value })).finally(() => pool.close());
}

/** Counts the results that belong to the wrong task. */
export async function reusesResult(): Promise<number> {
  const pool = openAny(1);
  const results = await lastValueFrom(
    pullFrom(Array.from({ length: 2_000 }, (_, n) => ({ do: 'reuse', n }) as const)).pipe(
      solveWith(pool, { ordered: true }),
      toArray(),
    ),
  );
  await pool.close();
  return results.filter((result, n) => (result as Int32Array)[0] !== n).length;
}

/** Completes only if the calls before and after a blocked call resolve while it blocks. This requires shared memory. */
export async function passesLongTask(): Promise<number> {
  if (!crossOriginIsolated) return 0;
  const pool = openAny(2);
  const calls = () => Array.from({ length: 40 }, () => pool.run({ do: 'echo', value: 1 }));
  for (let round = 0; round < 20; round++) await Promise.all(calls());
  const blocked = new AbortController();
  const before = calls();
  const long = pool.run({ do: 'spin-until-aborted' }, { signal: blocked.signal }).catch(() => undefined);
  const { length } = await Promise.all([...before, ...calls()]);
  blocked.abort();
  await long;
  await pool.close();
  return length;
}
