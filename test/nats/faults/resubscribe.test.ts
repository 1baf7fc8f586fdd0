import { natsPool } from 'rearguard/nats';
import { concat, firstValueFrom, repeat, retry, take } from 'rxjs';
import { expect, it } from 'vitest';
import { endOf, hosted, numbers, resultsOf } from '../../support/nats/hosted.js';
import { streamsOf } from '../../support/nats/operator.js';
import { natsServer } from '../../support/nats/server.js';

const ALL = numbers(50);
const run = { scheduler: ALL, ordered: true, queueCapacity: 8 };

const server = natsServer();

it('who leaves and subscribes again at once gets a whole new run', async () => {
  const { pool } = hosted(server().url);
  const pool$ = natsPool({ ...pool, ...run });
  expect(await resultsOf(concat(pool$.pipe(take(1), repeat(5)), pool$))).toEqual([0, 0, 0, 0, 0, ...ALL]);
  expect(await streamsOf(server().url, pool.name)).toEqual([]);
});

it('so does another pool with the same name', async () => {
  const { pool } = hosted(server().url);
  for (const _ of numbers(5)) expect(await firstValueFrom(natsPool({ ...pool, ...run }))).toBe(0);
  expect(await resultsOf(natsPool({ ...pool, ...run }))).toEqual(ALL);
});

it('so does who leaves before the run has begun', async () => {
  const pool$ = natsPool({ ...hosted(server().url).pool, ...run });
  pool$.subscribe().unsubscribe();
  expect(await resultsOf(pool$)).toEqual(ALL);
});

it('so does who subscribes right after terminate', async () => {
  const pool$ = natsPool({ ...hosted(server().url).pool, ...run });
  const first = endOf(pool$);
  await firstValueFrom(pool$);
  await pool$.terminate();
  expect(await resultsOf(pool$)).toEqual(ALL);
  await first;
});

it('retry begins a new run after one that failed', async () => {
  const lists = [[{ n: 0, do: 'throw' }], [{ n: 0, do: 'throw' }], ALL];
  const pool$ = natsPool<unknown, number>({
    ...hosted(server().url).pool,
    ...run,
    scheduler: () => lists.shift() ?? [],
  });
  expect(await resultsOf(pool$.pipe(retry(2)))).toEqual(ALL);
});

it('repeat begins a new run after one that completed', async () => {
  const pool$ = natsPool({ ...hosted(server().url).pool, ...run });
  expect(await resultsOf(pool$.pipe(repeat(3)))).toEqual([...ALL, ...ALL, ...ALL]);
});

it('a run that is kept goes on with the next result', async () => {
  const pool$ = natsPool({ ...hosted(server().url).pool, ...run, whenLeft: 'keep' });
  expect(await resultsOf(concat(pool$.pipe(take(3), repeat(5)), pool$))).toEqual(ALL);
});
