import { expect, it } from 'vitest';
import { chores, type Fleet, pass, passUntil, withFleet } from '../support/fleet/fleet.js';

/** A task and its answer take 12 ms. */
const FAR = { delay: 3 };

function busyShare({ executions }: Fleet): number {
  const later = executions.slice(executions.length / 2);
  const busyMs = later.reduce((sum, { from, to }) => sum + to - from, 0);
  return busyMs / ((later.at(-1)?.to ?? 0) - (later[0]?.from ?? 0));
}

it.each([1, 5, 20, 200])('a host far away has no pause between tasks of %i ms', (ms) =>
  withFleet(async (fleet) => {
    fleet.host();
    const run = fleet.run(chores(100 + 1_000 / ms, { ms }));
    await passUntil('the run ends', () => run.ending);
    expect(busyShare(fleet)).toBeGreaterThan(0.97);
  }, FAR),
);

it('a host far away is sent no long task ahead that would be lost with it', () =>
  withFleet(async (fleet) => {
    fleet.host();
    const run = fleet.run(chores(60, { ms: 100 }), { maxAttempts: 1 });
    await pass(5_000);
    fleet.killHost('h0');
    fleet.host();
    await passUntil('the run ends', () => run.ending);
    expect(run.results.filter((result) => result.endsWith('!'))).toHaveLength(1);
  }, FAR));

it('the task of a killed host begins elsewhere after ackWait, even if heartbeats do not divide that', () =>
  withFleet(async (fleet) => {
    fleet.host();
    fleet.run(chores(1, { ms: 500 }), { ackWait: 2_000 });
    await pass(100);
    fleet.killHost('h0');
    fleet.host();
    await pass(2_100);
    expect(fleet.executions.map(({ host }) => host)).toEqual(['h0', 'h1']);
  }, FAR));
