import { expect, it } from 'vitest';
import type { HostLifecycle } from '../../src/addons/nats/host/host-lifecycle.js';
import { chores, type Fleet, type HostOptions, pass, passUntil, sleep, withFleet } from '../support/fleet/fleet.js';

/** A host that learns 10 ms after each failure whether a signal has come. With one, it leaves, as the command does. */
function doubtingHost(fleet: Fleet, hasSignal: boolean, options: HostOptions = {}): void {
  const host = fleet.host({ concurrency: 4, ...options }) as HostLifecycle;
  host.observe({
    doubt: async (_, end) => {
      await sleep(10);
      if (hasSignal) void host.close();
      end(hasSignal ? new Error('SIGINT') : undefined);
    },
  });
}

const WINDOW = { window: { size: 2, withinMs: 10 } };

it.each([
  ['one result', {}, {}, {}, ['bad', 'good']],
  ['several results', { values: 2 }, {}, {}, ['bad#0', 'bad#1', 'good']],
  ['a window', {}, { isBatch: true }, WINDOW, ['bad', 'good']],
])('a task with %s that fails with a signal to its host goes to another', (_, details, host, options, expected) =>
  withFleet(async (fleet) => {
    doubtingHost(fleet, true, host);
    const tasks = [
      { name: 'bad', ms: 100, failsOn: 'h0', ...details },
      { name: 'good', ms: 100 },
    ];
    const run = fleet.run(tasks, options);
    await passUntil('both have begun', () => fleet.executions.length === 2);
    await pass(1_000);
    fleet.host(host);
    await passUntil('the run has ended', () => run.ending);
    expect([run.ending, run.results.toSorted()]).toEqual(['completed', expected]);
    expect(fleet.executionsOf('bad').map(({ host }) => host)).toEqual(['h0', 'h1']);
    expect(fleet.executionsOf('good').length).toBe('isBatch' in host ? 2 : 1);
  }),
);

it.each([
  ['no signal has come', false, {}],
  ['its task may not run again', true, { maxAttempts: 1 }],
])('a failure counts if %s', (_, hasSignal, options) =>
  withFleet(async (fleet) => {
    doubtingHost(fleet, hasSignal);
    const run = fleet.run([{ name: 'bad', ms: 100, fails: 1 }, ...chores(2, { ms: 105 })], options);
    await passUntil('the run has ended', () => run.ending);
    expect(run.results).toEqual(['bad!', '0', '1']);
  }),
);
