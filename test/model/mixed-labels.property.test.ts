import fc from 'fast-check';
import { expect, it } from 'vitest';
import { chores, consume, pass, resultsOf, withFleet } from '../support/fleet/fleet.js';
import { runs, runsMs } from '../support/property-runs.js';

const LABELS = ['gpu', 'eu'];
const upTo = (max: number) => fc.integer({ min: 1, max });

const hosts = fc.array(fc.record({ labels: fc.subarray(LABELS), size: upTo(2), concurrency: upTo(2) }), {
  minLength: 1,
  maxLength: 3,
});
const streams = fc.array(
  fc.record({
    controller: fc.nat(2),
    on: fc.constantFrom(undefined, ...LABELS),
    count: upTo(12),
    ms: fc.constantFrom(0, 30, 400),
    thenWaitMs: fc.constantFrom(0, 20, 300),
  }),
  { minLength: 2, maxLength: 8 },
);
const scenarios = fc.record({ hosts, streams, batch: fc.constantFrom(1, 5), delay: fc.constantFrom(0, 3) });

it(
  'tasks that move between busy hosts run once, and only where their label is',
  () =>
    fc.assert(
      fc.asyncProperty(scenarios, ({ hosts, streams, batch, delay }) =>
        withFleet(
          async (fleet) => {
            const all = [...hosts, { labels: LABELS }];
            for (const options of all) fleet.host(options);
            const pools = [1, 2, 3].map(() => fleet.open({ batch }));
            const begun = [];
            for (const [at, { controller, on, count, ms, thenWaitMs }] of streams.entries()) {
              const tasks = chores(count, { name: `${at}.`, ms });
              const pool = pools[controller] as (typeof pools)[number];
              begun.push({ tasks, on, delivery: consume(() => pool.solve(tasks, { on })) });
              await pass(thenWaitMs);
            }
            for (const { tasks, on, delivery } of begun) {
              expect(await resultsOf(delivery)).toHaveLength(tasks.length);
              const fitting = all.flatMap(({ labels }, at) => (!on || labels.includes(on) ? `h${at}` : []));
              for (const { name } of tasks)
                expect(fleet.executionsOf(name).map(({ host }) => host)).toEqual([expect.toBeOneOf(fitting)]);
            }
          },
          { delay },
        ),
      ),
      runs(30),
    ),
  runsMs(60_000),
);
