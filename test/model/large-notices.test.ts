import { inspect } from 'node:util';
import { inlineWorker } from 'rearguard/testing';
import { expect, it } from 'vitest';
import { type Chore, chores, pass, resultsOf, settle, warnings, withFleet } from '../support/fleet/fleet.js';
import { latest } from '../support/mission.js';

const SMALL = { maxMessageBytes: 4_096 };

it.each([
  ['workers', { size: 200 }],
  ['labels', { labels: chores(500, { name: 'label-' }).map(({ name }) => name) }],
])('a host with more %s than fit into a message stays alive', (_, options) =>
  withFleet(async (fleet) => {
    const host = fleet.host(options);
    const run = fleet.run(chores(1, { ms: 120_000 }));
    await pass(100_000);
    const { lostWorkers, workers } = latest(run.pool$.status$);
    const { labels, slots } = latest(host.status$);
    expect([lostWorkers, workers]).toMatchObject([0, [{ state: 'busy', host: { labels, slots, held: 1 } }]]);
    await resultsOf(run);
  }, SMALL),
);

it('the reason why a host has failed is cut to the size of a message', () =>
  withFleet(async (fleet) => {
    const warned = warnings();
    const onBroadcast = (): never => {
      throw new Error('€'.repeat(10_000));
    };
    fleet.host({ worker: inlineWorker<Chore, string>(({ name }) => name, { onBroadcast }) });
    const pool = fleet.open();
    pool.broadcast('fail');
    await pass(60_000);
    const [outcome] = await settle('the call has failed', [pool.run({ name: 'task' })]);
    expect(inspect([outcome, warned])).toMatch(/host h0 of the pool pool has failed: .*€… \[cut/);
  }, SMALL));
