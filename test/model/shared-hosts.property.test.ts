import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { chores, consume, pass, resultsOf, settle, withFleet } from '../support/fleet/fleet.js';
import { expectAll, expectKeysKept, expectOnceInOrder, holds } from '../support/fleet/promises.js';
import {
  ACK_WAIT,
  addHost,
  choresOf,
  disturb,
  HOST_CHANGES,
  HOST_FAULTS,
  poolOptionsOf,
  scenarios,
  streamOptionsOf,
  unfencedOf,
} from '../support/fleet/scenario.js';
import { runs } from '../support/property-runs.js';

const INCIDENTS = [
  ...HOST_CHANGES,
  ...HOST_FAULTS,
  'restart server',
  'cut controller off',
  'kill rival',
  'cancel call',
];

const crews = fc.array(
  fc.record({ size: fc.integer({ min: 1, max: 2 }), concurrency: fc.integer({ min: 1, max: 2 }) }),
  { minLength: 1, maxLength: 3 },
);
const slotsOf = (hosts: { size: number; concurrency: number }[]): number =>
  hosts.reduce((sum, { size, concurrency }) => sum + size * concurrency, 0);
const delays = fc.constantFrom(0, 1, 3);

describe('controllers that share hosts', () => {
  it(
    'each get their own results once, whatever fails',
    holds(scenarios(INCIDENTS), async (fleet, scenario) => {
      for (const _ of scenario.hosts) addHost(fleet, scenario);
      const options = streamOptionsOf(scenario);
      const [pool, rival] = [fleet.open(poolOptionsOf(scenario)), fleet.open(poolOptionsOf(scenario))];
      const tasks = choresOf(scenario, 'own');
      const stream = consume((deadLetters) => pool.solve(tasks, { ...options, deadLetters }));
      consume((deadLetters) => rival.solve(choresOf(scenario, 'rival'), { ...options, deadLetters }));
      const aborts = [0, 1, 2, 3].map(() => new AbortController());
      const calls = aborts.map(({ signal }, n) =>
        pool.run({ name: `call${n}`, ms: n * 900 }, { signal }).catch(({ name }) => name),
      );
      const unfenced = unfencedOf(scenario);
      for (const incident of scenario.incidents) {
        await pass(incident.after);
        if (incident.kind === 'kill rival') rival.kill();
        if (incident.kind === 'cut controller off') pool.cutOff(incident.ms);
        if (incident.kind === 'cancel call') aborts[incident.pick]?.abort();
        unfenced.push(...disturb(fleet, scenario, incident));
      }
      expectAll(await resultsOf(stream), tasks);
      expectOnceInOrder(stream.results, tasks, scenario);
      expectKeysKept(
        fleet.executions.filter(({ chore }) => chore.name.startsWith('own')),
        unfenced,
        scenario,
      );
      await settle('the pool has closed', [pool.close()]);
      for (const [n, call] of calls.entries())
        expect([
          `call${n}`,
          aborts[n]?.signal.aborted && 'AbortError',
          scenario.incidents.length > 2 && 'WorkerLostError',
        ]).toContain(await call);
    }),
  );

  it('get about equal time, however long their tasks are and whenever they come', () => {
    const lengths = fc.array(fc.constantFrom(50, 100, 250), { minLength: 2, maxLength: 3 });
    const property = fc.asyncProperty(crews, lengths, delays, (hosts, lengths, delay) =>
      withFleet(
        async (fleet) => {
          for (const host of hosts) fleet.host(host);
          for (const [n, ms] of lengths.entries()) {
            consume(() => fleet.open({ queueCapacity: 32 }).solve(chores(3_000, { ms, key: n })));
            await pass(500);
          }
          const since = fleet.executions.length;
          await pass(5_000);
          const times = lengths.map(
            (ms, n) => ms * fleet.executions.slice(since).filter(({ chore }) => chore.key === n).length,
          );
          expect(Math.min(...times), `shares ${times}`).toBeGreaterThan(
            (0.6 * 5_000 * slotsOf(hosts)) / lengths.length,
          );
        },
        { delay },
      ),
    );
    return fc.assert(property, runs(2));
  });

  it('let no call wait at a full host while another is free, and free the slots of one that dies', () => {
    const calls = fc.array(fc.record({ by: fc.nat(2), after: fc.constantFrom(0, 0, 5, 100) }), {
      minLength: 2,
      maxLength: 12,
    });
    const property = fc.asyncProperty(crews, calls, delays, (hosts, calls, delay) =>
      withFleet(
        async (fleet) => {
          for (const host of hosts) fleet.host(host);
          const pools = [fleet.open(), fleet.open(), fleet.open()];
          const running = () => fleet.executions.filter(({ to }) => to > Date.now()).map(({ chore }) => chore.name);
          await pass(100);
          for (const { by, after } of calls) {
            if (after > 0) await pass(after);
            pools[by]?.run({ name: `${by}`, ms: 50_000 }).catch(() => undefined);
          }
          await pass(200);
          expect(running()).toHaveLength(Math.min(calls.length, slotsOf(hosts)));
          pools[0]?.kill();
          await pass(ACK_WAIT + 1_000);
          expect(running()).not.toContain('0');
          expect(running()).toHaveLength(Math.min(calls.filter(({ by }) => by > 0).length, slotsOf(hosts)));
        },
        { delay },
      ),
    );
    return fc.assert(property, runs(10));
  });
});
