import { expect, it, onTestFinished, vi } from 'vitest';
import { fault, StreamStore } from '../../src/addons/testing/nats/stream-store.js';
import { chores, type Fleet, pass, resultsOf, settle, withFleet } from '../support/fleet/fleet.js';
import { latest } from '../support/mission.js';

/** The smallest stream. A run needs two. */
const STREAM = 2 ** 16;

/** Returns what counts the streams of runs on the server. */
function streamCount(): () => number {
  const create = vi.spyOn(StreamStore.prototype, 'create');
  onTestFinished(() => create.mockRestore());
  return () => {
    const names = new Set(create.mock.calls.map(([name]) => name).filter((name) => !name.endsWith('_REQUESTS')));
    return [...names].filter((name) => (create.mock.contexts[0] as StreamStore).info(name)[1]).length;
  };
}

it.each([2 * STREAM, 5 * STREAM, 2 ** 31])('runs that start together take turns on %i bytes', (storageBytes) =>
  withFleet(
    async (fleet) => {
      const streams = streamCount();
      fleet.host({ size: 2 });
      const runs = chores(20).map(({ name }) => fleet.run(chores(2, { ms: 100 }), { run: `r${name}` }));
      for (const run of runs) expect(await resultsOf(run)).toHaveLength(2);
      expect(streams()).toBe(0);
    },
    { storageBytes, delay: 1 },
  ),
);

it('a run makes its state smaller if that has left no room for its results', () =>
  withFleet(
    async (fleet) => {
      fleet.host();
      expect(await resultsOf(fleet.run(chores(1), { storageBytes: 1_000_000 }))).toEqual(['0']);
    },
    { storageBytes: 460_000 },
  ));

it('two controllers wait for room for their run, say so, and then run it once', () =>
  withFleet(
    async (fleet) => {
      fleet.host({ size: 2 });
      fleet.run(chores(1, { ms: 10_000 }), { run: 'early' });
      await pass(100);
      const twins = [1, 2].map(() => fleet.run([{ name: 'late', ms: 10_000 }]));
      const isFull = [false, false];
      for (const [at, { pool$ }] of twins.entries())
        pool$.status$.subscribe(({ storageFull }) => isFull.splice(at, 1, storageFull === true));
      await pass(5_000);
      expect(isFull).toEqual([true, true]);
      await pass(10_000);
      expect(isFull).toEqual([false, false]);
      for (const twin of twins) await resultsOf(twin);
      expect(fleet.executionsOf('late')).toHaveLength(1);
    },
    { storageBytes: 3 * STREAM, delay: 1 },
  ));

it.each([0, STREAM])('a run fails after storageTimeout on %i bytes, and leaves nothing', (storageBytes) =>
  withFleet(
    async (fleet) => {
      const streams = streamCount();
      const run = fleet.run(chores(1), { storageTimeout: 5_000 });
      await pass(4_900);
      expect([run.ending, latest(run.pool$.status$).storageFull]).toEqual([undefined, true]);
      await pass(200);
      expect([run.ending, streams()]).toMatchObject([{ name: 'StorageFullError' }, 0]);
    },
    { storageBytes },
  ),
);

it('a run that is terminated at any moment of its wait ends at once, and leaves nothing', () =>
  withFleet(
    async (fleet) => {
      const streams = streamCount();
      for (let ms = 0; ms < 100; ms++) {
        const { pool$ } = fleet.run(chores(1));
        await pass(ms);
        const from = Date.now();
        await settle('it has ended', [pool$.terminate()]);
        expect([ms, streams(), Date.now() - from]).toEqual([ms, 0, 200]);
      }
    },
    { storageBytes: STREAM, delay: 1 },
  ));

/** Kills the controller of a run, and starts another while the streams take no message for `fullMs`. */
async function takeOverWithoutRoom(fleet: Fleet, fullMs: number) {
  const tasks = chores(2, { ms: 2_000 });
  const options = { leaseTimeout: 2_000, storageTimeout: 10_000 };
  fleet.host();
  const first = fleet.run(tasks, options);
  await pass(1_000);
  first.kill();
  const until = Date.now() + fullMs;
  const { append } = StreamStore.prototype;
  // `withFleet` puts the original back.
  StreamStore.prototype.append = function (...message) {
    return Date.now() < until ? fault('full', 'maximum bytes exceeded') : append.apply(this, message);
  };
  return fleet.run(tasks, options);
}

it('a takeover waits for room, says so, and then finishes the run', () =>
  withFleet(async (fleet) => {
    const next = await takeOverWithoutRoom(fleet, 8_000);
    await pass(7_000);
    expect([next.ending, latest(next.pool$.status$).storageFull]).toEqual([undefined, true]);
    expect((await resultsOf(next)).sort()).toEqual(['0', '1']);
    expect(latest(next.pool$.status$).storageFull).not.toBe(true);
  }));

it('a takeover fails after storageTimeout, and leaves the run to a later controller', () =>
  withFleet(async (fleet) => {
    const next = await takeOverWithoutRoom(fleet, 20_000);
    await pass(10_000);
    expect(next.ending).toBeUndefined();
    await pass(10_000);
    expect(next.ending).toMatchObject({ name: 'StorageFullError' });
    expect((await resultsOf(fleet.run(chores(2, { ms: 2_000 })))).sort()).toEqual(['0', '1']);
    expect(fleet.runsBegunAt).toHaveLength(1);
  }));
