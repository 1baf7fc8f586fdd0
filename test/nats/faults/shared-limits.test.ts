import { Kvm } from '@nats-io/kv';
import { connect } from '@nats-io/transport-node';
import { openNatsPool, serveWorkers } from 'rearguard/nats';
import { inlineWorker } from 'rearguard/testing';
import { expect, it, onTestFinished } from 'vitest';
import { natsServer } from '../../support/nats/server.js';

const server = natsServer();

it('controllers keep a limit with few keys, and make a deleted bucket again', async () => {
  const nc = await connect({ servers: server().url });
  onTestFinished(() => nc.close());
  const where = { connection: server().url, name: 'limits' };
  let [running, peak] = [0, 0];
  const worker = inlineWorker(async (task: number) => {
    peak = Math.max(peak, ++running);
    await nc.flush();
    running--;
    return task;
  });
  const host = serveWorkers({ ...where, size: 4, worker: worker as never });
  onTestFinished(() => host.close());
  const shared = { concurrency: 1, perKey: {}, ids: true };
  await using a = openNatsPool<number, number>({ ...where, shared });
  await using b = openNatsPool<number, number>({ ...where, shared });
  const tasks = Array.from({ length: 20 }, (_, at) => at);
  const work = () =>
    Promise.all([a, b].map((pool) => Promise.all(tasks.map((key) => pool.run(key, { key, id: `${key}` })))));

  expect(await work()).toEqual([tasks, tasks]);
  expect(peak).toBe(1);
  const bucket = await new Kvm(nc).open('RG_limits_LIMITS');
  for await (const key of await bucket.keys()) expect(Number(key)).toBeLessThan(256);

  await bucket.destroy();
  expect(await work()).toEqual([tasks, tasks]);
});

it('claims wait for room in a full bucket', async () => {
  const nc = await connect({ servers: server().url });
  onTestFinished(() => nc.close());
  // It holds the rates of only some of the keys.
  await new Kvm(nc).create('RG_full_LIMITS', { max_bytes: 6000 });
  const where = { connection: server().url, name: 'full' };
  const host = serveWorkers({ ...where, size: 4, worker: inlineWorker((task: number) => task) as never });
  onTestFinished(() => host.close());
  await using pool = openNatsPool<number, number>({
    ...where,
    shared: { perKey: { rate: { limit: 1, perMs: 1000 } } },
  });
  const tasks = Array.from({ length: 40 }, (_, at) => at);
  expect(await pool.map(tasks, { key: (task) => task })).toEqual(tasks);
});
