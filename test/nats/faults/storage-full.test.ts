import { natsPool, StorageFullError } from 'rearguard/nats';
import { firstValueFrom, ReplaySubject } from 'rxjs';
import { expect, it, onTestFinished } from 'vitest';
import { startNatsServer } from '../../../scripts/nats-server.mjs';
import { latest, until } from '../../support/mission.js';
import { endOf, hosted, numbers, resultsOf } from '../../support/nats/hosted.js';
import { operator, streamsOf } from '../../support/nats/operator.js';

async function serverWith(storage: string): Promise<string> {
  const server = await startNatsServer({ jetstream: `max_file_store: ${storage}` });
  onTestFinished(server.close);
  return server.url;
}

/** Fills the server with a stream that has no limit, which takes reserved room too. Returns what frees the room. */
async function fill(url: string): Promise<() => Promise<unknown>> {
  const manager = await operator(url);
  await manager.streams.add({ name: 'other', subjects: ['other'] });
  const store = (bytes: number) =>
    manager
      .jetstream()
      .publish('other', new Uint8Array(bytes))
      .catch(() => false);
  for (const bytes of [500_000, 20_000, 1_000, 1]) while (await store(bytes));
  return () => manager.streams.delete('other');
}

/** A run that has delivered the result of task 0 and waits for more tasks. */
async function begun(url: string, options: object = {}) {
  const { pool } = hosted(url);
  const tasks$ = new ReplaySubject<unknown>();
  const pool$ = natsPool({ ...pool, scheduler: tasks$, ...options });
  const end = endOf(pool$);
  tasks$.next(0);
  await firstValueFrom(pool$);
  return { pool, pool$, tasks$, end };
}

it.each([
  ['many results', 60, 200_000, false],
  ['ordered results', 60, 200_000, true],
  ['one result', 1, 7_000_000, false],
])('%s of more bytes than the server has room for pass through it', async (_, count, size, ordered) => {
  const { pool } = hosted(await serverWith('6MB'));
  const scheduler = numbers(count).map((n) => ({ n, do: 'large', size }));
  const pool$ = natsPool({ ...pool, scheduler, ordered, processResult: ({ length }: string) => length });
  expect(await resultsOf(pool$)).toEqual(scheduler.map(() => size));
});

it.each(['8MB', '512MB', '1GB'])('a run leaves room for others on a server with %s', async (storage) => {
  const url = await serverWith(storage);
  const { pool, tasks$, end } = await begun(url);
  expect(await resultsOf(natsPool({ ...pool, run: 'second', scheduler: [1] }))).toEqual([1]);
  tasks$.complete();
  expect(await end).toEqual([0]);
});

it('twenty runs that start together all complete, although they cannot all reserve their room', async () => {
  const url = await serverWith('2GB');
  const { pool } = hosted(url);
  const runs = numbers(20).map((n) => resultsOf(natsPool({ ...pool, run: `r${n}`, scheduler: [n] })));
  expect((await Promise.all(runs)).flat()).toEqual(numbers(20));
  expect(await streamsOf(url, pool.name)).toEqual([]);
});

it('status$ says that storage is full, and the run goes on when there is room', async () => {
  const url = await serverWith('6MB');
  const { pool$, tasks$, end } = await begun(url);
  const free = await fill(url);
  tasks$.next({ n: 1, do: 'large', size: 50_000 });
  tasks$.complete();
  await until(pool$.status$, ({ storageFull }) => storageFull === true);
  await free();
  expect(await end).toHaveLength(2);
  expect(latest(pool$.status$).storageFull).toBe(false);
});

it('a run that completes on a full server leaves nothing there', async () => {
  const url = await serverWith('6MB');
  const { pool, tasks$, end } = await begun(url);
  await fill(url);
  tasks$.complete();
  expect(await end).toEqual([0]);
  expect(await streamsOf(url, pool.name)).toEqual([]);
});

it('the run fails after storageTimeout, and leaves nothing on the server', async () => {
  const url = await serverWith('6MB');
  const { pool, tasks$, end } = await begun(url, { storageTimeout: 300, leaseTimeout: 500 });
  await fill(url);
  tasks$.next({ n: 1, do: 'large', size: 50_000 });
  expect(await end).toBeInstanceOf(StorageFullError);
  expect(String(await end)).toMatch(/RG_.* has no room.*max_file_store/);
  expect(await streamsOf(url, pool.name)).toEqual([]);
});

it.each([
  ['used', fill],
  [
    'reserved',
    async (url: string) => (await operator(url)).streams.add({ name: 'other', max_bytes: 6 * 2 ** 20 - 100_000 }),
  ],
])('a run fails before it begins if the room is %s, and leaves nothing on the server', async (_, take) => {
  const connection = await serverWith('6MB');
  await take(connection);
  expect(await endOf(natsPool({ connection, name: 'late', scheduler: [1], storageTimeout: 300 }))).toBeInstanceOf(
    StorageFullError,
  );
  expect(await streamsOf(connection, 'late')).toEqual([]);
});

it('the run fails if its open child tasks do not fit into storageBytes', async () => {
  const url = await serverWith('6MB');
  const { tasks$, end } = await begun(url, { storageBytes: 2 ** 17, storageTimeout: 300, leaseTimeout: 500 });
  tasks$.next({ n: 1, children: numbers(200).map((n) => ({ n, ms: 300, ballast: new Uint8Array(500) })) });
  expect(await end).toBeInstanceOf(StorageFullError);
});
