import { TaskTimeoutError } from 'rearguard';
import { natsPool } from 'rearguard/nats';
import { expect, it, vi } from 'vitest';
import { all } from '../../support/mission.js';
import { fleet, type Job, jobs, pass, peak, settled } from './fleet.js';

it('calls have priorities and delays, also with a label', async () => {
  const { host, open, begun } = fleet();
  const pool = open();
  const calls = Object.entries({ a: { delay: 5000 }, b: {}, c: { priority: 1, on: 'gpu' }, d: { priority: 2 } }).map(
    ([name, options]) => pool.run({ name }, options),
  );
  host('one', 1, ['gpu']);
  await settled(...calls);
  expect(begun()).toBe('d c b a');
});

it('calls, streams and runs wait for a host with their label, and report from there', async () => {
  const { host, open, where } = fleet();
  host('plain', 2);
  const pool = open();
  const options = { on: 'gpu', onProgress: vi.fn() };
  const work = [
    pool.run({ name: 'a' }, options),
    pool.map(jobs('b', 3), options),
    all(natsPool({ ...where, ...options, scheduler: jobs('c', 3) })),
  ];
  expect(await settled(pool.run({ name: 'any' }))).toEqual(['any']);
  host('fast', 1, ['gpu']);
  await settled(...work);
  expect(options.onProgress.mock.calls.map(([value]) => value)).toEqual(new Array(7).fill('on fast'));
});

it('each task of a batch has its own timeout', async () => {
  const { host, open } = fleet();
  host('one', 1);
  const next = vi.fn();
  const results = open({ batch: 8 }).map(jobs('a', 4), {
    timeout: ({ name }) => ({ a1: 50, a2: 500 })[name],
    deadLetters: { next },
  });
  expect(await settled(results)).toEqual([['a0', 'a2', 'a3']]);
  expect(next.mock.calls).toMatchObject([[{ error: expect.any(TaskTimeoutError) }]]);
});

const rate = { limit: 3, perMs: 20_000 };

it.each([{ rate }, { key: () => 'k', perKey: { rate } }, { shared: { rate } }])(
  'the next controller of a run keeps %j',
  async (options) => {
    const { host, where, nats, attempts } = fleet();
    host('one', 4);
    const run = () => all(natsPool<Job, string>({ ...where, ...options, scheduler: jobs('a', 6) }));
    const first = run().catch(() => undefined);
    await pass(1000);
    nats.controller().kill();
    await settled(first, run());
    expect([attempts.length, peak(attempts, rate.perMs)]).toEqual([6, 3]);
  },
);

it('the next controller of a run counts the tasks that still run against shared.concurrency', async () => {
  const { host, where, nats, attempts } = fleet();
  host('one', 4);
  const scheduler = jobs('a', 4).map((job) => ({ ...job, ms: 30_000 }));
  const run = () => all(natsPool({ ...where, scheduler, shared: { concurrency: 2 } }));
  const first = run().catch(() => undefined);
  await pass(1000);
  nats.controller().kill();
  await settled(first, run());
  expect([attempts.length, peak(attempts)]).toEqual([4, 2]);
});
