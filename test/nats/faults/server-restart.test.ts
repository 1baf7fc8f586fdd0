import { cpSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { natsPool, openNatsPool, RunDeletedError } from 'rearguard/nats';
import { firstValueFrom, NEVER, startWith } from 'rxjs';
import { expect, it, onTestFinished } from 'vitest';
import { startNatsServer } from '../../../scripts/nats-server.mjs';
import { latest, until } from '../../support/mission.js';
import { endOf, hosted, numbers, resultsOf } from '../../support/nats/hosted.js';
import { natsServer } from '../../support/nats/server.js';

const ackWait = 1_500;

const server = natsServer();

it.each(['kill', 'stop'] as const)(
  'no task runs twice if the server is away for longer than ackWait: %s',
  async (how) => {
    const { pool, host } = hosted(server().url);
    const calls = openNatsPool({ ...pool, ackWait });
    const call = calls.run({ n: 7, ms: ackWait + 300 });
    const scheduler = numbers(3).map((n) => ({ n, ms: ackWait + 300 }));
    const results = resultsOf(natsPool({ ...pool, scheduler, ordered: true, ackWait, leaseTimeout: 500 }));
    await until(host.status$, ({ held, done }) => held + done === 4);
    await server()[how]();
    await until(host.status$, ({ held }) => held === 0);
    await server().start();
    expect([await call, await results]).toEqual([7, [0, 1, 2]]);
    await calls.close();
    await host.close();
    expect(latest(host.status$)).toMatchObject({ done: 4, redelivered: 0 });
  },
);

it('no task runs twice if the server is frozen for longer than ackWait', async () => {
  const { pool, host } = hosted(server().url);
  const calls = openNatsPool({ ...pool, ackWait });
  const call = calls.run({ n: 7, ms: ackWait + 600 });
  await until(host.status$, ({ held, done }) => held + done === 1);
  server().child?.kill('SIGSTOP');
  await until(host.status$, ({ held }) => held === 0).finally(() => server().child?.kill('SIGCONT'));
  expect(await call).toBe(7);
  await calls.close();
  await host.close();
  expect(latest(host.status$)).toMatchObject({ done: 1, redelivered: 0 });
});

it('a server that comes back without JetStream is named, to a run and to calls', async () => {
  const own = await startNatsServer();
  onTestFinished(own.close);
  const calls = openNatsPool(hosted(own.url).pool);
  const pool$ = natsPool({ ...hosted(own.url).pool, scheduler: NEVER.pipe(startWith(1)) });
  const end = endOf(pool$);
  await Promise.all([firstValueFrom(pool$), calls.run(1)]);
  await own.kill();
  await own.start({ hasJetStream: false });
  expect(String(await end)).toMatch(/^ConnectionError: .*without JetStream: start it with --jetstream$/);
  await expect(calls.run(2)).rejects.toThrow('without JetStream');
  await calls.terminate().catch(() => undefined);
});

it('tasks and results that were on their way arrive once', async () => {
  const { pool, host } = hosted(server().url);
  const pool$ = natsPool({
    ...pool,
    scheduler: numbers(2_000),
    ordered: true,
    resultCapacity: 200,
    async processResult(n: number) {
      if (n % 500 === 250)
        await server()
          .kill()
          .then(() => server().start());
      return n;
    },
  });
  expect(await resultsOf(pool$)).toEqual(numbers(2_000));
  await host.close();
  expect(latest(host.status$)).toMatchObject({ done: 2_000, redelivered: 0 });
});

it('a server that comes back without its storage is not taken for one that is still starting', async () => {
  const { pool, host } = hosted(server().url);
  const pool$ = natsPool({ ...pool, scheduler: NEVER.pipe(startWith(0)), leaseTimeout: 30_000 });
  const end = endOf(pool$);
  await firstValueFrom(pool$);
  await server().kill();
  rmSync(join(server().folder, 'store'), { recursive: true });
  await server().start();
  expect(await end).toBeInstanceOf(RunDeletedError);
  await expect(host.closed).rejects.toBeInstanceOf(RunDeletedError);
});

it('shared limits go on if the server comes back with older storage, as after a power loss', async () => {
  const calls = openNatsPool({ ...hosted(server().url).pool, shared: { concurrency: 1 } });
  const [store, older] = [join(server().folder, 'store'), join(server().folder, 'older')];
  await calls.run(1);
  await server().kill();
  cpSync(store, older, { recursive: true });
  await server().start();
  await calls.map(numbers(50));
  await server().kill();
  rmSync(store, { recursive: true });
  renameSync(older, store);
  await server().start();
  expect(await calls.run(7)).toBe(7);
  await calls.close();
});

it('an ackWait in which signs of life cannot come is refused', () => {
  expect(() => natsPool({ connection: server().url, name: 'hasty', scheduler: [], ackWait: 499 })).toThrow(
    /ackWait.*500.*499/,
  );
});
