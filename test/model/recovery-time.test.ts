import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { fault, StreamStore } from '../../src/addons/testing/nats/stream-store.js';
import { type Chore, chores, consume, pass, resultsOf, withFleet } from '../support/fleet/fleet.js';

const ACK_WAIT = 10_000;
const KEYED = { key: ({ name }: Chore) => name, ordered: true } as const;
const SHARED = { shared: { concurrency: 1 } };

/** As while a cluster elects its leaders: messages pass, and JetStream does not answer. */
function electFor(ms: number): void {
  const until = Date.now() + ms;
  for (const method of ['create', 'info', 'append'] as const) {
    const serve = StreamStore.prototype[method] as (...request: unknown[]) => unknown;
    const spy = vi.spyOn(StreamStore.prototype, method).mockImplementation(function (this: StreamStore, ...request) {
      return Date.now() < until ? fault('unavailable', 'no leader') : serve.apply(this, request);
    } as (this: StreamStore, ...request: unknown[]) => never);
    onTestFinished(() => spy.mockRestore());
  }
}

describe.each([0, 6_000, 9_000])('with default options and an election of %i ms, work goes on within 15 s', (ms) => {
  it.each([
    ['keys', KEYED],
    ['no keys', {}],
    ['a shared limit', SHARED],
  ])('after all were killed, with %s', (_, options) =>
    withFleet(async (fleet) => {
      const tasks = chores(20, { ms: 100 });
      fleet.host();
      const first = fleet.run(tasks, options);
      await pass(1_000);
      first.kill();
      fleet.killHost('h0');
      electFor(ms);
      fleet.host();
      const next = fleet.run(tasks, options);
      await resultsOf(next);
      expect(Number(next.times.at(-5)) - 1_000).toBeLessThan(15_000);
    }),
  );

  it('after a host and then a server were killed', () =>
    withFleet(async (fleet) => {
      fleet.host();
      const run = fleet.run(chores(1, { ms: 100 }), KEYED);
      await pass(50);
      fleet.killHost('h0');
      fleet.host();
      await pass(950);
      electFor(ms);
      await resultsOf(run);
      expect(Number(run.times[0]) - 1_000).toBeLessThan(13_000);
    }));
});

it('a restart of the server does not begin the wait for a dead host anew', () =>
  withFleet(async (fleet) => {
    fleet.host();
    const run = fleet.run(chores(1, { ms: 100 }));
    await pass(50);
    fleet.killHost('h0');
    fleet.host();
    await pass(6_000);
    fleet.nats.restart(500);
    await resultsOf(run);
    expect(run.times[0]).toBeLessThan(ACK_WAIT + 2_000);
  }));

it('the next controller frees the shared claims of the one before as soon as their tasks have ended', () =>
  withFleet(async (fleet) => {
    const tasks = chores(2, { ms: 6_000 });
    fleet.host({ size: 3 });
    const first = fleet.run(tasks, SHARED);
    await pass(1_000);
    const other = consume(() => fleet.open(SHARED).solve(chores(1, { name: 'other', ms: 100 })));
    first.kill();
    await resultsOf(fleet.run(tasks, SHARED));
    await resultsOf(other);
    const waits = fleet.executions.slice(1).map(({ from }, at) => from - Number(fleet.executions[at]?.to));
    expect(waits.map((ms) => ms >= 0 && ms <= 1_000)).toEqual([true, true]);
  }));

describe('the next controller gives a host all of ackWait', () => {
  const tasks = chores(1, { ms: 60_000 });

  it.each([0, 2_500, 8_500])('if it is cut off %i ms after the first was killed', (ms) =>
    withFleet(async (fleet) => {
      fleet.host();
      const first = fleet.run(tasks, KEYED);
      await pass(1_000);
      first.kill();
      fleet.host();
      electFor(6_000);
      const next = fleet.run(tasks, KEYED);
      await pass(ms);
      fleet.nats.host('h0').cutOff(ACK_WAIT - 1_000);
      await resultsOf(next);
      expect(fleet.executions).toHaveLength(1);
    }),
  );

  it('if it came when that one had long been waiting', () =>
    withFleet(async (fleet) => {
      const first = fleet.run(tasks, KEYED);
      await pass(100);
      const next = fleet.run(tasks, KEYED);
      await pass(20_000);
      fleet.host();
      await pass(200);
      fleet.nats.host('h0').cutOff(ACK_WAIT - 1_000);
      first.kill();
      fleet.host();
      await resultsOf(next);
      expect(fleet.executions).toMatchObject([{ host: 'h0' }]);
    }));
});
