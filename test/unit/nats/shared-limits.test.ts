import fc from 'fast-check';
import { OptionError, TaskError } from 'rearguard';
import { natsPool, StorageFullError } from 'rearguard/nats';
import { inlineBatchWorker, inlineWorker } from 'rearguard/testing';
import { describe, expect, it } from 'vitest';
import { expectConservation, latest } from '../../support/mission.js';
import { scaled } from '../../support/property-runs.js';
import { fleet, type Job, jobs, pass, peak, settled } from './fleet.js';

const rate = { limit: 3, perMs: 1000 };
const LONG = 100_000;

/** Two controllers on one host. */
async function pair(shared: object, slots = 8) {
  const made = fleet();
  made.host('one', slots);
  const [a, b] = [made.open({ shared }), made.open({ shared })];
  await pass(100);
  return { ...made, a, b };
}

describe('limits', () => {
  it.each([
    [{ concurrency: 3 }, undefined],
    [{ rate }, 1000],
    [{ perKey: { concurrency: 3 } }, undefined],
    [{ perKey: { concurrency: 9, rate } }, 1000],
  ])('calls and streams of two controllers reach %j, and take turns', async (shared, perMs) => {
    const { a, b, attempts, begun } = await pair(shared);
    await settled(
      ...jobs('a', 12).map((job) => a.run(job, { key: 'perKey' in shared ? 'k' : undefined })),
      b.map(jobs('b', 12), { key: () => 'k', perKey: { concurrency: 3 } }),
    );
    expect([attempts.length, peak(attempts, perMs)]).toEqual([24, 3]);
    expect(begun()).toMatch(/a.*b.*a.*b/);
  });

  it('tasks wait in the queue, where a priority and a signal apply', async () => {
    const { a, b, begun } = await pair({ concurrency: 1 });
    const first = a.run({ name: 'first', ms: 1000 });
    await pass(10);
    const abort = new AbortController();
    const calls = [b.run({ name: 'gone' }, { signal: abort.signal }), b.run({ name: 'plain' })];
    await pass(200);
    expect(latest(b.status$)).toMatchObject({ queued: 2, inFlight: 0 });
    abort.abort();
    await settled(first, ...calls, b.run({ name: 'urgent' }, { priority: 5 }));
    expect(begun()).toBe('first urgent plain');
  });

  it('a task that waits for its key holds up no other, and a paused pool gives the key back', async () => {
    const { a, b, begun } = await pair({ perKey: {} }, 2);
    const first = a.run({ name: 'first', ms: 1000 }, { key: 1 });
    await pass(10);
    const parked = b.run({ name: 'parked' }, { key: 1 });
    await settled(b.run({ name: 'other' }, { key: '1' }));
    expect(latest(b.status$)).toMatchObject({ queued: 1, waitingRetry: 0 });
    b.pause();
    await settled(first, a.run({ name: 'again' }, { key: 1 }));
    await settled(parked, b.close());
    expect(begun()).toBe('first other again parked');
  });

  it('a task that was parked counts once against the rate of its own controller', async () => {
    const { open, attempts } = await pair({});
    await settled(
      open({ shared: { perKey: {} }, perKey: { rate: { limit: 1, perMs: LONG } } }).run({ name: 'a' }, { key: 1 }),
    );
    expect(attempts[0]?.from).toBeLessThan(LONG);
  });

  it.each(['kill', 'cutOff', 'terminate'] as const)(
    'after %s, a permit is free once its task has ended',
    async (how) => {
      const { a, b, nats, attempts } = await pair({ concurrency: 1 });
      a.run({ name: 'a', ms: LONG }).catch(() => undefined);
      await pass(10);
      const call = b.run({ name: 'b' });
      await pass(20_000);
      const at = Date.now();
      if (how === 'terminate') void a.terminate();
      else nats.controller(0)[how](10_000);
      await settled(call);
      expect(peak(attempts)).toBe(1);
      expect(attempts[1]?.from).toBeLessThanOrEqual(at + (how === 'terminate' ? 100 : 4500));
    },
  );

  it.each([undefined, 8000])(
    'by default, a permit of a killed controller is free within 15 s, but not before its task has ended (restart: %s)',
    async (restartAfter) => {
      const { host, open, nats } = fleet();
      const times: number[] = [];
      const worker = inlineWorker(({ ms }: Job) => {
        times.push(Date.now());
        return ms ? new Promise(() => undefined) : ms;
      });
      const { status$ } = host('one', 2, [], worker);
      const options = { shared: { concurrency: 1 }, ackWait: undefined, stopTimeout: undefined };
      const [a, b] = [open(options), open(options)];
      a.run({ name: 'deaf to its signal', ms: LONG }).catch(() => undefined);
      await pass(2990);
      const call = b.run({ name: 'b' });
      nats.controller(0).kill();
      if (restartAfter) await pass(restartAfter).then(() => nats.restart(100));
      const faultAt = Date.now();
      while (latest(status$).lostWorkers === 0 && times.length === 1) await pass(50);
      expect(times).toHaveLength(1);
      await settled(call);
      expect(times[1]).toBeLessThan(faultAt + 15_000);
    },
  );

  it('a distant controller gets its turn, and keeps its permit, beside a near one that never rests', async () => {
    let near: string | undefined;
    const { host, open, attempts } = fleet({
      delay: ({ role, name }) => {
        if (role === 'controller') near ??= name;
        return role === 'host' || name === near ? 2 : 40;
      },
    });
    host('one', 4);
    const shared = { concurrency: 2 };
    const busy = open({ shared }).map(new Array(300).fill({ name: 'near', ms: 10 }));
    await pass(100);
    await settled(busy, open({ shared }).run({ name: 'far', ms: 4000 }));
    expect(attempts.find(({ name }) => name === 'far')?.from).toBeLessThan(1500);
    expect(peak(attempts)).toBe(2);
  });

  it('more keys than fit into a message count against their rates at a time', async () => {
    const { host, open, attempts } = fleet({ maxMessageBytes: 4096 });
    host('one', 8);
    const pool = open({ shared: { perKey: { rate: { limit: 1, perMs: LONG } } } });
    await settled(pool.map(jobs('a', 300), { key: ({ name }) => name }));
    expect(attempts.at(-1)?.from).toBeLessThan(LONG);
  });

  it('an attempt that outlasts the period of its rate does not count for longer', async () => {
    const { a, b, attempts } = await pair({ rate: { limit: 1, perMs: 50 } });
    await settled(...[a, b, a].map((pool) => pool.run({ name: 'a', ms: 1000 })));
    expect(attempts.map(({ from }) => from)).toEqual([100, 151, 202]);
  });

  it.each(['restart', 'deleteStreams'] as const)('a permit outlives %s', async (how) => {
    const { a, b, nats, attempts } = await pair({ concurrency: 1 });
    const first = a.run({ name: 'a', ms: 30_000 });
    await pass(100);
    nats[how](10_000);
    expect(await settled(first, b.run({ name: 'b' }))).toEqual(['a', 'b']);
    expect(peak(attempts)).toBe(1);
  });

  it('a call goes on after an outage that outlasts its claim', async () => {
    const { a, nats } = await pair({ concurrency: 1 });
    nats.restart(10_000);
    expect(await settled(a.run({ name: 'a' }))).toEqual(['a']);
  });

  it('a task that waits for the worker of its affinity does not ask over and over', async () => {
    const { host, open, nats } = fleet({ delay: 1 });
    host('one', 2);
    const pool = open({ shared: { concurrency: 2 }, patience: 1000 });
    await settled(...[1, 2].map(() => pool.run({ name: 'a', ms: 900 }, { affinity: 1 })));
    expect(nats.storedBytes).toBeLessThan(5000);
  });

  it('the bucket stays small, and a newcomer still finds old permits and rates', async () => {
    const { host, open, nats, attempts } = fleet({ storageBytes: 2 ** 20 });
    host('one', 4);
    const shared = { perKey: { rate: { limit: 2, perMs: 60_000 } } };
    const a = open({ shared });
    const held = a.run({ name: 'held', ms: 60_000 }, { key: 'held' });
    await settled(a.map(jobs('paced', 2), { key: () => 'paced' }));
    const busy = open({ shared: { concurrency: 1 } });
    await settled(busy.map(new Array(1200).fill({ name: '', ms: 0 })));
    // Tasks and results are deleted a second after they were read.
    await pass(1_000);
    expect(nats.storedBytes).toBeLessThan(2_000);
    const late = open({ shared });
    await settled(held, ...['held', 'paced'].map((key) => late.run({ name: key }, { key })));
    expect(attempts.at(-2)?.from).toBeGreaterThanOrEqual(60_000);
  });

  it('keys and outcomes of finished work do not stay in the buckets', async () => {
    const { a, b, nats } = await pair({ perKey: {}, ids: true });
    const name = (job: Job) => job.name;
    await settled(...[a, b].map((pool) => pool.map(jobs('a', 20), { key: name, id: name })));
    await pass(61_500);
    expect(nats.storedBytes).toBeLessThan(300);
  });

  it('a high rate holds, although its attempts are counted together', async () => {
    const { a, b, attempts } = await pair({ rate: { limit: 100, perMs: 10_000 } });
    await settled(...[a, b].map((pool) => pool.map(new Array(60).fill({ name: '', ms: 10 }))));
    expect(peak(attempts, 10_000)).toBe(100);
  });

  it('windows count their tasks against the rate', async () => {
    const { host, open } = fleet();
    host(
      'one',
      4,
      [],
      inlineBatchWorker((tasks: Job[]) => tasks.map(() => Math.floor(Date.now() / 1000))),
    );
    const work = [1, 2].map(() => open({ window: { size: 3 }, shared: { rate } }).map(jobs('a', 3)));
    expect((await settled(...work)).flat().sort()).toEqual([0, 0, 0, 1, 1, 1]);
  });

  it('tasks that wait for the head of an ordered stream give it their permits', async () => {
    const { host, open } = fleet();
    host(
      'one',
      4,
      [],
      inlineWorker(function* ({ name }: Job, { attempt }) {
        if (name === 'a0' && attempt === 1) throw new Error('once');
        yield* new Array(20).fill(name);
      }),
    );
    const [results] = await settled(
      open({ shared: { concurrency: 1 } }).map(jobs('a', 2), { resultCapacity: 8, retry: { attempts: 2, delay: 100 } }),
    );
    expect(results).toHaveLength(40);
  });
});

describe('ids', () => {
  const id = 'x'.repeat(1000);

  it.each([
    [1, 1],
    [300_000, 1],
    [5_000_000, 2],
  ])('a result of %d bytes reaches both after %d executions', async (bytes, executions) => {
    const { a, b, attempts } = await pair({ ids: true });
    const results = await settled(...[a, b, b].map((pool) => pool.run({ name: 'r', bytes }, { id })));
    expect([results.map((each) => (each as string).length), attempts.length]).toEqual([
      [bytes, bytes, bytes],
      executions,
    ]);
    expect(await settled(b.run({ name: 'anew' }, { id }))).toEqual(['anew']);
  });

  it('results that together exceed their bucket are each made once', async () => {
    const { host, open, attempts } = fleet({ storageBytes: 2 ** 24 + 2 ** 22, delay: 1 });
    host('one', 24);
    const [a, b] = [open({ shared: { ids: true } }), open({ shared: { ids: true } })];
    const all = [...'abcdefghijklmnopqrstuvwx'].map((name) => ({ name, bytes: 250_000 }));
    await settled(...[a, b].map((pool) => pool.map(all, { id: ({ name }) => name })));
    expect(attempts).toHaveLength(24);
    expect(Date.now()).toBeLessThan(2000);
  });

  it('both get the error, after the retries of the one that runs', async () => {
    const { a, b, attempts } = await pair({ ids: true });
    const errors = await settled(
      ...[a, b].map((pool) => pool.run({ name: 'no', fails: true }, { id, retry: { attempts: 2, delay: 5000 } })),
    );
    for (const error of errors)
      expect(error).toMatchObject({ name: 'TaskError', attempts: 2, cause: expect.any(RangeError) });
    expect(attempts).toHaveLength(2);
  });

  it('a task that is not next in its queue gets the outcome too', async () => {
    const { a, b } = await pair({ ids: true });
    b.pause();
    expect(await settled(b.map([{ name: 'b' }], { id: () => id }), a.run({ name: 'a' }, { id }))).toEqual([['a'], 'a']);
  });

  it('an id stays with its task while that waits for its key', async () => {
    const { a, b, begun } = await pair({ ids: true, perKey: { rate: { limit: 1, perMs: 20_000 } } });
    await settled(a.run({ name: 'first' }, { key: 1 }));
    await settled(a.run({ name: 'a' }, { id, key: 1 }), b.run({ name: 'b' }, { id, key: 1 }));
    expect(begun()).toBe('first a');
  });

  it.each(['dies', 'cancels'])('if the controller that executes it %s, the next one does', async (how) => {
    const { a, b, open, nats, begun } = await pair({ ids: true });
    const abort = new AbortController();
    a.run({ name: 'a', ms: LONG }, { id, signal: abort.signal }).catch(() => undefined);
    await pass(10);
    const calls = [b.run({ name: 'b' }, { id }), open({ shared: { ids: true } }).run({ name: 'c' }, { id })];
    await pass(100);
    if (how === 'dies') nats.controller(0).kill();
    else abort.abort();
    expect([await settled(...calls), begun()]).toEqual([['b', 'b'], 'a b']);
  });
});

it('says what cannot be shared', async () => {
  const { a, open, where } = await pair({ perKey: {} });
  const [error] = await settled(a.run({ name: 'a' }, { key: {} }));
  expect([error, (error as Error).cause]).toEqual([expect.any(TaskError), expect.any(OptionError)]);
  expect(() => open({ shared: { concurrency: 0 } })).toThrow('shared.concurrency must be');
  expect(() => open({ shared: { ids: true }, window: { size: 2 } })).toThrow('shared.ids must be left out');
  expect(() => natsPool({ ...where, scheduler: [], shared: { ids: true } })).toThrow('give it to openNatsPool');
});

it('needs room on the server, which other pools do not', async () => {
  const { host, open } = fleet({ storageBytes: 1000 });
  host('one', 1);
  expect(await settled(open({ shared: { rate } }).run({ name: 'a' }), open().run({ name: 'b' }))).toEqual([
    expect.any(StorageFullError),
    'b',
  ]);
});

const upTo = (max: number) => fc.option(fc.nat(max), { nil: undefined, freq: 2 });
const step = fc.record({
  pool: fc.nat(2),
  key: upTo(3),
  id: upTo(4),
  affinity: upTo(1),
  priority: upTo(3),
  delay: upTo(500),
  timeout: upTo(300),
  ms: fc.nat(300),
  mishap: fc.nat(30),
});
const seeds = Array.from({ length: scaled(6) }, (_, at) => at + 1);

// With seed 13, a free slot gets another label while a task with an affinity waits for that.
it.each([...new Set([...seeds, 13])])(
  'all limits hold together while messages and a controller are lost: seed %d',
  async (seed) => {
    const { host, open, nats, attempts } = fleet({ seed, lose: 0.01 * (seed % 3), delay: seed % 5 });
    host('one', 3);
    host('two', 2, ['gpu']);
    const shared = { concurrency: seed % 4 ? 3 : undefined, perKey: {}, ids: true };
    const pools = [0, 1, 2].map(() => open({ shared, ackWait: 5000 }));
    const work: Promise<unknown>[] = [];
    for (const [at, { pool, id, ms, mishap, timeout, affinity, ...rest }] of fc
      .sample(step, { seed, numRuns: 60, unbiased: true })
      .entries()) {
      const abort = new AbortController();
      const options = {
        ...rest,
        affinity: seed % 2 ? affinity : undefined,
        id: id?.toString(),
        timeout: timeout || undefined,
        signal: abort.signal,
        on: mishap > 25 ? 'gpu' : undefined,
      };
      work.push(
        Promise.allSettled([pools[pool]?.run({ name: `${rest.key}`, ms }, { ...options, retry: { attempts: 2 } })]),
      );
      await pass(ms % 50);
      if (mishap < 4) abort.abort();
      if (mishap === 4) nats.restart(ms);
      if (mishap === 5) nats.controller(1).cutOff(ms);
      if (at === 40) nats.controller(0).kill();
    }
    await settled(...work);
    expect(peak(attempts)).toBeLessThanOrEqual(shared.concurrency ?? 5);
    for (const key of '0123') expect(peak(attempts.filter(({ name }) => name === key))).toBeLessThanOrEqual(1);
    for (const { status$ } of pools.slice(1)) {
      expect(latest(status$).phase).toBe('running');
      expectConservation(latest(status$));
    }
  },
);

it.each(seeds)('ordered streams of generators end, whatever their labels and keys: seed %d', async (seed) => {
  const { host, open } = fleet({ delay: seed % 3 });
  const worker = inlineWorker(function* ({ name, fails }: Job, { attempt }) {
    if (fails && attempt === 1) throw new Error('once');
    yield* new Array(6).fill(name);
  });
  host('one', 2, [], worker);
  host('two', 1 + (seed % 2), ['gpu'], worker);
  const shared = [undefined, { concurrency: 2 }, { perKey: {} }, { concurrency: 3, perKey: {} }][(seed >> 1) % 4];
  const job = fc.record({ name: fc.constantFrom('a', 'b', 'c'), fails: fc.boolean() });
  const lists = fc.sample(fc.array(job, { minLength: 4, maxLength: 6 }), { seed, numRuns: 3 });
  const [a, b] = [open({ shared }), open({ shared })];
  const options = { key: ({ name }: Job) => name, resultCapacity: 4, retry: { attempts: 2, delay: 50 } };
  const work = lists.map((list, at) => (at ? a : b).map(list, { ...options, on: at === 1 ? 'gpu' : undefined }));
  expect(await settled(...work)).toEqual(lists.map((list) => list.flatMap(({ name }) => new Array(6).fill(name))));
});
