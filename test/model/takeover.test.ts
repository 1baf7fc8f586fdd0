import type { PoolStatus } from 'rearguard';
import { Subject } from 'rxjs';
import { describe, expect, it, vi } from 'vitest';
import { lagOf } from '../../src/addons/monitor/board/status-figures.js';
import { fault, StreamStore } from '../../src/addons/testing/nats/stream-store.js';
import { blackout, type Chore, chores, pass, passUntil, resultsOf, settle, withFleet } from '../support/fleet/fleet.js';
import { latest } from '../support/mission.js';

describe('the next controller of a run', () => {
  it('finds the result of a child that was handed out at its birth', () =>
    withFleet(async (fleet) => {
      const tasks = [{ name: 'parent', ms: 10, children: [{ name: 'child', ms: 500 }] }];
      fleet.host();
      const first = fleet.run(tasks);
      await pass(100);
      first.kill();
      expect(await resultsOf(fleet.run(tasks))).toEqual(['child']);
      expect(fleet.executionsOf('child')).toHaveLength(1);
    }));

  it('waits for a task that has moved on from a batch that ends sooner', () =>
    withFleet(async (fleet) => {
      const tasks = [{ name: 'first', ms: 5_000 }, { name: 'moved', ms: 9_000 }, ...chores(2)];
      fleet.host();
      const first = fleet.run(tasks, { batch: 2 });
      await pass(100);
      fleet.host();
      await pass(100);
      first.kill();
      await resultsOf(fleet.run(tasks));
      expect(fleet.executionsOf('moved')).toMatchObject([{ host: 'h1' }]);
    }));

  it('is not taken for a deletion by one whose messages were lost in silence', () =>
    withFleet(
      async (fleet) => {
        const tasks = chores(3, { ms: 100 });
        fleet.host();
        const first = fleet.run(tasks);
        await pass(200);
        await resultsOf(fleet.run(tasks));
        await pass(12_000);
        expect(first.ending).toMatchObject({ name: 'ReplacedError' });
      },
      { lose: blackout({ role: 'controller', from: 150, ms: 10_000 }) },
    ));

  it('gets the results that an ordered run held back when it was stopped', () =>
    withFleet(async (fleet) => {
      const tasks = [{ name: 'slow', ms: 500 }, { name: 'quick' }];
      const saved: string[] = [];
      const processResult = (result: string) => `${saved.push(result)} ${result}`;
      const options = { ordered: true, whenLeft: 'keep', processResult } as const;
      fleet.host({ size: 2 });
      const first = fleet.run(tasks, options);
      await pass(100);
      await first.pool$.terminate();
      expect([first.results, await resultsOf(fleet.run(tasks, options))]).toEqual([[], ['1 slow', '2 quick']]);
      expect(fleet.executions).toHaveLength(2);
    }));

  it('finds a value of a generator that was stored after its end', ({ onTestFinished }) =>
    withFleet(async (fleet) => {
      // A server that has just restarted refuses a packet, and takes the next ones before the host sends it again.
      const { append } = StreamStore.prototype;
      const spy = vi.spyOn(StreamStore.prototype, 'append');
      onTestFinished(() => spy.mockRestore());
      let refused = 0;
      spy.mockImplementation(function (this: StreamStore, name, subject, bytes, after) {
        const isRefused = Buffer.from(bytes).includes('several#1') && refused++ === 0;
        return isRefused ? fault('unavailable', 'not ready') : append.call(this, name, subject, bytes, after);
      });
      const tasks = [
        { name: 'slow', ms: 5_000, key: 0 },
        { name: 'several', ms: 5, values: 3, key: 1 },
        { name: 'behind', key: 1 },
      ];
      const options = { ordered: true, key: ({ key }: Chore) => key } as const;
      fleet.host({ size: 2 });
      const first = fleet.run(tasks, options);
      await pass(1_000);
      first.kill();
      const results = await resultsOf(fleet.run(tasks, options));
      expect(results).toEqual(['slow', 'several#0', 'several#1', 'several#2', 'behind']);
      expect(fleet.executions.map(({ chore }) => chore.name)).toEqual(['slow', 'several', 'behind']);
      expect(refused).toBe(2);
    }));
});

it('deletes old checkpoints when their stream is full, if that has failed before', ({ onTestFinished }) =>
  withFleet(async (fleet) => {
    const purge = vi.spyOn(StreamStore.prototype, 'purge').mockReturnValue(fault('unavailable', 'not ready'));
    onTestFinished(() => purge.mockRestore());
    fleet.host();
    const children = [{ name: 'child', ms: 9_000, padding: ' '.repeat(20_000) }];
    const run = fleet.run([{ name: 'parent', children }], { storageBytes: 2 ** 17 });
    await passUntil('it is full', () => latest(run.pool$.status$).storageFull);
    purge.mockRestore();
    expect(await resultsOf(run)).toEqual(['parent', 'child']);
  }));

it('bounds by bytes what generators give behind the task whose turn it is', () =>
  withFleet(async (fleet) => {
    fleet.host({ size: 2 });
    const large = chores(200, { values: 3, padding: ' '.repeat(10_000) });
    const run = fleet.run([{ name: 'slow', ms: 5_000 }, ...large], { ordered: true, queueBytes: 300_000 });
    await pass(4_000);
    expect(fleet.nats.storedBytes).toBeLessThan(1_000_000);
    expect(await resultsOf(run)).toHaveLength(601);
  }));

it('does not take fewer tasks than the run had for its end', () =>
  withFleet(async (fleet) => {
    fleet.host();
    const first = fleet.run(chores(30, { ms: 100 }));
    await pass(1_000);
    first.kill();
    const second = fleet.run(chores(2));
    await pass(10_000);
    expect(`${second.ending}`).toContain('belongs to another job');
  }));

it('misses no hot value of a scheduler function while it connects', () =>
  withFleet(async (fleet) => {
    fleet.host();
    const tasks$ = new Subject<Chore>();
    const run = fleet.run([], { scheduler: () => tasks$ });
    tasks$.next({ name: 'early' });
    tasks$.complete();
    expect(await resultsOf(run)).toEqual(['early']);
  }));

it('a waiting controller cleans up after a leader that died at the very end, so the next run is a new one', () =>
  withFleet(
    async (fleet) => {
      fleet.host();
      const tasks = chores(1, { ms: 1_000 });
      const leader = fleet.run(tasks);
      await pass(500);
      const standby = fleet.run(tasks);
      while (leader.results.length === 0) await pass(1);
      await pass(60);
      leader.kill();
      expect(await resultsOf(standby)).toEqual([]);
      expect(await resultsOf(fleet.run(tasks))).toEqual(['0']);
    },
    { delay: 20 },
  ));

it.each([
  ['keep', 20, /^completed/, 20],
  ['cancel', 20, /^RunEndedError: .*drained/, 'fewer'],
  ['cancel', 1, /^completed/, 1],
] as const)(
  'a waiting controller knows whether a drained run was whole: %s, %i tasks',
  (whenLeft, count, ending, delivered) =>
    withFleet(async (fleet) => {
      fleet.host();
      const start = () => fleet.run(chores(count, { ms: 1_000 }), { whenLeft, queueCapacity: 2 });
      const leader = start();
      await pass(100);
      const standby = start();
      await pass(500);
      leader.pool$.drain();
      await pass(30_000);
      const { length } = [...(await resultsOf(leader)), ...standby.results];
      expect(`${standby.ending}`).toMatch(ending);
      expect(length < count ? 'fewer' : length).toBe(delivered);
      expect(fleet.nats.storedBytes).toBe(0);
    }),
);

describe('the status after a takeover', () => {
  const key = ({ name }: Chore) => name;
  const family = [{ name: 'parent', children: chores(3, { ms: 60_000 }) }];

  it.each([
    ['tasks that hosts still run', chores(2, { ms: 60_000 }), {}, 2],
    ['tasks that wait for these', chores(5, { ms: 60_000 }), { key }, 5],
    [
      'the option total',
      [...chores(2, { ms: 60_000 }), ...chores(48, { name: 'quick' })],
      { key, total: 50, queueCapacity: 4 },
      50,
    ],
    ['child tasks', family, { key }, 3],
  ])('counts %s, but only in the controller that leads', (_, tasks, options, lag) =>
    withFleet(async (fleet) => {
      fleet.host({ size: 2 });
      const first = fleet.run(tasks, options);
      await pass(1_000);
      const next = fleet.run(tasks, options);
      const seen: PoolStatus[] = [];
      next.pool$.status$.subscribe((status) => seen.push(status));
      await pass(1_000);
      expect(lagOf(latest(next.pool$.status$))).toBe(0);
      first.kill();
      await pass(30_000);
      expect(lagOf(latest(next.pool$.status$))).toBe(lag);
      expect(latest(next.pool$.status$).inFlight).toBeGreaterThanOrEqual(2);
      await resultsOf(next);
      for (const { pulled, enqueued, queued, inFlight, waitingRetry, done, failed, cancelled } of seen)
        expect(queued + inFlight + waitingRetry + done + failed + cancelled).toBe(pulled + enqueued);
      expect(seen.at(-1)).toMatchObject({ pulled: tasks.length, queued: 0, inFlight: 0, cancelled: 0 });
    }),
  );

  it('counts the open tasks while a dead host is waited for, so that another one is started', () =>
    withFleet(async (fleet) => {
      const tasks = chores(5, { ms: 60_000 });
      fleet.host();
      const first = fleet.run(tasks, { key, whenLeft: 'keep' });
      await pass(2_000);
      fleet.killHost('h0');
      await settle('it has left', [first.pool$.terminate()]);
      const { pool$ } = fleet.run(tasks, { key });
      let lag = 0;
      pool$.status$.subscribe((status) => {
        lag = lagOf(status);
      });
      await pass(500);
      expect(lag).toBe(5);
    }));
});
