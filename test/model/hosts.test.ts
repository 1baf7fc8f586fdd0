import { inlineWorker } from 'rearguard/testing';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import * as codec from '../../src/addons/nats/protocol/message-codec.js';
import { InlineConnection } from '../../src/addons/testing/nats/inline-connection.js';
import {
  type Chore,
  chores,
  consume,
  pass,
  passUntil,
  resultsOf,
  settle,
  sleep,
  warnings,
  withFleet,
} from '../support/fleet/fleet.js';
import { latest } from '../support/mission.js';

describe('a host', () => {
  it('counts an attempt that costs it a worker', () =>
    withFleet(async (fleet) => {
      const host = fleet.host();
      await pass(5_000);
      await resultsOf(fleet.run(chores(1, { fails: 1, hangs: 'for ever' }), { timeout: 1_000, grace: 0 }));
      await pass(1_000);
      expect(latest(host.status$)).toMatchObject({ done: 1, failed: 1, busyMs: expect.closeTo(1_000, -3) });
    }));

  it('makes room for calls beyond maxQueue', () =>
    withFleet(async (fleet) => {
      fleet.host({ size: 2 });
      const pool = fleet.open({ maxQueue: 0 });
      await settle('there is room', [pool.room]);
      const [, , third] = await settle(
        'the calls have ended',
        chores(3).map((task) => pool.run(task)),
      );
      expect(third).toMatchObject({
        reason: { message: expect.stringContaining('2 calls are unsettled (up to 2 run') },
      });
    }));

  it('does not pass a batch back and forth that has to wait before it begins', () =>
    withFleet(
      async (fleet) => {
        for (const concurrency of [3, 3, 1]) fleet.host({ concurrency });
        const run = fleet.run(chores(12), { maxAttempts: 1, batch: 5, queueCapacity: 4, ordered: true });
        await pass(5_000);
        expect(run.ending).toBe('completed');
      },
      { delay: 20 },
    ));

  it.each([1, 2])('with %i workers gives half of its time to short tasks beside long ones', (size) =>
    withFleet(
      async (fleet) => {
        fleet.host({ size });
        const [, short] = [500, 50].map((ms) => consume(() => fleet.open().solve(chores(300, { ms }))));
        await pass(10_000);
        expect(((short?.results.length ?? 0) * 50) / 10_000 / size).toBeCloseTo(0.47, 1);
      },
      { delay: 1 },
    ),
  );

  it('gives waiting calls back for each other host that is free', () =>
    withFleet(async (fleet) => {
      for (const size of [2, 1, 1]) fleet.host({ size });
      const pools = [fleet.open(), fleet.open()];
      await pass(100);
      for (const pool of pools) for (const chore of chores(2, { ms: 1_000 })) void pool.run(chore);
      await pass(50);
      expect(fleet.executions).toHaveLength(4);
      await pass(1_000);
    }));

  it.each([
    { first: [], second: ['gpu'], on: undefined },
    { first: ['gpu', 'eu'], second: ['gpu', 'us'], on: 'gpu' },
  ])('with the labels $second takes a call that would wait on one with $first', ({ first, second, on }) =>
    withFleet(async (fleet) => {
      for (const labels of [first, second]) fleet.host({ labels });
      const [one, other] = [fleet.open(), fleet.open()];
      await pass(100);
      void one.run({ name: 'long', ms: 1_000 }, { on });
      await pass(100);
      void other.run({ name: 'call' }, { on });
      await pass(100);
      expect(fleet.executions.map(({ host }) => host)).toEqual(['h0', 'h1']);
      // The slots have changed hosts, and their labels with them.
      const later = second.map((label) => other.run({ name: 'later' }, { on: label }));
      await settle<unknown>('the calls have ended', [...later, one.idle]);
      expect(fleet.executionsOf('later').at(-1)?.host).toBe('h1');
    }),
  );

  it('without the label does not get a call that waits elsewhere', () =>
    withFleet(async (fleet) => {
      for (const labels of [['gpu'], []]) fleet.host({ labels });
      const pools = [fleet.open(), fleet.open()];
      await pass(100);
      const calls = pools.map((pool) => pool.run({ name: 'call', ms: 1_000 }, { on: 'gpu' }));
      await settle('the calls have ended', calls);
      expect(fleet.executions.map(({ host }) => host)).toEqual(['h0', 'h0']);
    }));

  it('keeps the tasks with its label that are handed out together with one that could move to it', () =>
    withFleet(async (fleet) => {
      for (const labels of [[], ['gpu']]) fleet.host({ labels });
      const [one, other] = [fleet.open(), fleet.open()];
      await pass(100);
      const long = one.run({ name: 'long', ms: 1_000 });
      await pass(100);
      other.pause();
      const calls = [other.run({ name: 'plain', ms: 2_000 }), other.run({ name: 'labelled' }, { on: 'gpu' })];
      other.resume();
      await settle('the calls have ended', [long, ...calls]);
      expect(fleet.executionsOf('labelled')).toMatchObject([{ host: 'h1' }]);
    }));

  it('cuts a long batch short for the call of another controller', () =>
    withFleet(async (fleet) => {
      fleet.host();
      const [one, other] = [fleet.open({ batch: 50 }), fleet.open()];
      const tasks = chores(50, { ms: 200 });
      const stream = consume(() => one.solve(tasks));
      await pass(500);
      void other.run({ name: 'call' });
      await pass(200);
      expect(fleet.executionsOf('call')).toHaveLength(1);
      expect((await resultsOf(stream)).sort()).toEqual(tasks.map(({ name }) => name).sort());
      expect(fleet.executions).toHaveLength(51);
    }));

  it.each([1, 3])('with %i workers that can never receive a task fails that one alone', (size) =>
    withFleet(async (fleet) => {
      const { readMessage } = codec;
      const spy = vi.spyOn(codec, 'readMessage').mockImplementation((parts) => {
        const message = readMessage(parts);
        if (JSON.stringify(message).includes('alien')) throw new Error('unknown format');
        return message;
      });
      onTestFinished(() => spy.mockRestore());
      fleet.host({ size });
      const pool = fleet.open();
      const names = ['before', 'alien', 'after'];
      const calls = names.map((name) => pool.run({ name, ms: 100 }));
      expect(await settle('the calls have ended', calls)).toMatchObject([
        { value: 'before' },
        {
          reason: {
            name: 'WorkerLostError',
            message: expect.stringContaining('read a message (Error: unknown format)'),
          },
        },
        { value: 'after' },
      ]);
    }),
  );

  it('gets no task while it is silent, so hosts that die together cost one attempt', () =>
    withFleet(async (fleet) => {
      const rack = [fleet.host(), fleet.host(), fleet.host()];
      const run = fleet.run(chores(1, { ms: 1_000 }));
      await pass(100);
      for (const { host } of rack) fleet.killHost(host);
      await pass(11_000);
      fleet.host();
      expect(await resultsOf(run)).toEqual(['0']);
      expect(fleet.executions).toMatchObject([{ attempt: 1 }, { attempt: 2 }]);
    }));

  it('gets tasks for all its slots again after a silence', () =>
    withFleet(async (fleet) => {
      fleet.host({ size: 2 });
      const pool = fleet.open();
      await pass(100);
      fleet.nats.host('h0').cutOff(5_000);
      await pass(4_000);
      consume(() => pool.solve(chores(3, { ms: 9_000 })));
      await pass(2_000);
      expect(fleet.executions).toHaveLength(2);
    }));

  it('gets credit for a generator with large results, although tasks behind it have reserved the room', () =>
    withFleet(async (fleet) => {
      fleet.host();
      const tasks = [{ name: 'large', values: 3, padding: ' '.repeat(9_000) }, ...chores(20)];
      const run = fleet.run(tasks, { batch: 10, storageBytes: 2 ** 17 });
      await pass(1_000);
      expect(run.results).toHaveLength(23);
    }));

  it('repeats the generator of a dead host, and no value comes twice', () =>
    withFleet(async (fleet) => {
      fleet.host();
      const run = fleet.run([{ name: 'a', values: 4, ms: 100 }]);
      await pass(250);
      fleet.killHost('h0');
      fleet.host();
      expect(run.results).toEqual(['a#0', 'a#1']);
      expect(await resultsOf(run)).toEqual(['a#0', 'a#1', 'a#2', 'a#3']);
    }));
});

it.each([
  { resultCapacity: undefined, begun: 1_100 },
  { resultCapacity: 50, begun: 50 },
])('a stream with resultCapacity $resultCapacity fills $begun of 1,100 slots', ({ resultCapacity, begun }) =>
  withFleet(async (fleet) => {
    fleet.host({ size: 11, concurrency: 100 });
    consume(() => fleet.open().solve(chores(1_200, { ms: 9_000 }), { resultCapacity }));
    await pass(100);
    expect(fleet.executions.length).toBe(begun);
  }),
);

const slowly = (ms: number) => (result: string) => sleep(ms).then(() => result);

it.each([{ maxAttempts: 1 }, { rerun: 'fail' as const }])(
  'a generator with %o keeps its worker while a call waits',
  (once) =>
    withFleet(async (fleet) => {
      fleet.host();
      const run = fleet.run(chores(1, { values: 3 }), { ...once, resultCapacity: 1, processResult: slowly(15_000) });
      await pass(100);
      const call = fleet.open().run({ name: 'call' });
      expect(await resultsOf(run)).toEqual(['0#0', '0#1', '0#2']);
      expect(await call).toBe('call');
    }),
);

describe('a host with another kind of solver', () => {
  it('is named, and does not end a run that has other hosts', () =>
    withFleet(async (fleet) => {
      const told = warnings();
      fleet.host({ isBatch: true });
      fleet.host();
      expect(await resultsOf(fleet.run(chores(3, { ms: 1_000 })))).toHaveLength(3);
      expect(`${told}`).toContain('host h0 gets no tasks');
    }));

  it('ends a run that has no others', () =>
    withFleet(async (fleet) => {
      warnings();
      fleet.host({ isBatch: true });
      const run = fleet.run(chores(3));
      await pass(1_000);
      expect(`${run.ending}`).toContain('window is missing');
    }));
});

it('a stream of an open pool limits by bytes the results that wait', () =>
  withFleet(async (fleet) => {
    fleet.host();
    const pool = fleet.open({ queueBytes: 100_000 });
    const stream = consume(() =>
      pool.solve(chores(60, { padding: ' '.repeat(10_000) }), { processResult: slowly(500) }),
    );
    await pass(400);
    expect(fleet.executions.length).toBeLessThan(15);
    expect(await resultsOf(stream)).toHaveLength(60);
  }));

it.each([{}, { values: 3 }])('an ordered stream of an open pool limits by bytes what waits for its turn: %j', (kind) =>
  withFleet(async (fleet) => {
    fleet.host({ size: 2 });
    const tasks = [{ name: 'slow', ms: 5_000 }, ...chores(100, { ...kind, padding: ' '.repeat(10_000) })];
    const stream = consume(() => fleet.open({ queueBytes: 100_000 }).solve(tasks, { ordered: true }));
    await pass(4_000);
    expect(fleet.executions.length).toBeLessThan(30);
    expect(await resultsOf(stream)).toHaveLength(1 + 100 * (kind.values ?? 1));
  }),
);

it('calls go on after the streams of the pool were deleted, also one that was in them', () =>
  withFleet(async (fleet) => {
    fleet.host();
    const pool = fleet.open();
    await settle(
      'the first calls have ended',
      chores(20).map((chore) => pool.run(chore)),
    );
    fleet.nats.host('h0').cutOff(500);
    const call = pool.run({ name: 'lost' });
    await pass(100);
    fleet.nats.deleteStreams();
    await pass(14_000);
    expect(fleet.executionsOf('lost')).toHaveLength(1);
    expect(await call).toBe('lost');
  }));

it('tasks and results are deleted from the server a second after they were read', () =>
  withFleet(async (fleet) => {
    fleet.host();
    await settle('the call has ended', [fleet.open().run({ name: 'call' })]);
    await pass(1_000);
    expect(fleet.nats.storedBytes).toBe(0);
  }));

it('a pool whose messages find no room says so', () =>
  withFleet(
    async (fleet) => {
      const told = warnings();
      fleet.host();
      void fleet
        .open()
        .run({ name: 'call', padding: ' '.repeat(20_000) })
        .catch(() => undefined);
      await pass(16_000);
      expect(`${told}`).toContain('the server does not store its messages');
    },
    { storageBytes: 10_000 },
  ));

it('a host and a controller each warn once of messages from another version', () =>
  withFleet(async (fleet) => {
    const told = warnings();
    const subscribe = vi.spyOn(InlineConnection.prototype, 'subscribe');
    onTestFinished(() => subscribe.mockRestore());
    fleet.host();
    fleet.open();
    await pass(100);
    for (const [, receive] of subscribe.mock.calls) receive(new Uint8Array(40).fill(200));
    expect(told.map(([text]) => text)).toEqual(Array(2).fill(expect.stringContaining('same version')));
  }));

it('a solver gets the reason with which its pool is terminated', () =>
  withFleet(async (fleet) => {
    let signal: AbortSignal | undefined;
    const worker = inlineWorker<Chore, string>(async ({ name }, context) => {
      signal = context.signal;
      await sleep(undefined, signal);
      return name;
    });
    fleet.host({ worker });
    const pool = fleet.open();
    const call = pool.run({ name: 'task' }).catch(() => undefined);
    await passUntil('it runs', () => signal);
    await settle<unknown>('it has ended', [pool.terminate(new RangeError('mine')), call]);
    expect(signal?.reason).toMatchObject({ name: 'RangeError', message: 'mine' });
  }));

it('the connection of a controller is a member of its quorum from the stop until it is closed', () =>
  withFleet(async (fleet) => {
    fleet.host();
    const pool = fleet.open();
    await settle('the call has ended', [pool.run(chores(1)[0] as Chore)]);
    const closed = pool.close();
    expect(latest(pool.quorum$).members).toContainEqual({ id: 'connection', kind: 'connection', state: 'stopping' });
    await settle('the pool is closed', [closed]);
    expect(latest(pool.quorum$)).toMatchObject({ allStopped: true, members: [{ kind: 'host' }] });
  }));

it('one worker starts its tasks in their order, although those behind a slow one go back batch by batch', () =>
  withFleet(
    async (fleet) => {
      fleet.host();
      const tasks = chores(200, { ms: 0 }).map((chore, n) => (n % 13 === 12 ? { ...chore, ms: 2000 } : chore));
      await resultsOf(fleet.run(tasks));
      expect(fleet.executions.map(({ chore }) => chore.name)).toEqual(tasks.map(({ name }) => name));
    },
    { delay: 3 },
  ));
