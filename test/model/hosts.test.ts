import { describe, expect, it } from 'vitest';
import { chores, consume, pass, resultsOf, withFleet } from '../support/fleet/fleet.js';

describe('a host', () => {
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
