import { ConnectionError, RunDeletedError } from 'rearguard/nats';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { StreamStore } from '../../src/addons/testing/nats/stream-store.js';
import { blackout, chores, consume, type Fleet, pass, resultsOf, withFleet } from '../support/fleet/fleet.js';
import { latest } from '../support/mission.js';

describe.each(['a stored run', 'an open pool'])('with the shortest ackWait, %s repeats no task', (kind) => {
  async function expectOnce(fleet: Fleet, strike?: () => void): Promise<void> {
    fleet.host({ size: 2 });
    const [tasks, options] = [chores(4, { ms: 4_000 }), { ackWait: 500 }];
    const run = kind === 'a stored run' ? fleet.run(tasks, options) : consume(() => fleet.open(options).solve(tasks));
    await pass(1_000);
    strike?.();
    expect(await resultsOf(run)).toHaveLength(4);
    expect(fleet.executions).toHaveLength(4);
  }

  it('if the server falls silent while its connections look open', () =>
    withFleet(expectOnce, { lose: () => Date.now() > 1_000 && Date.now() < 20_000 }));

  it.each([
    ['host', 2_300, 100],
    ['controller', 100, 2_300],
  ])('if the %s is back two seconds after the other', (_, hostMs, controllerMs) =>
    withFleet((fleet) =>
      expectOnce(fleet, () => {
        fleet.nats.host('h0').cutOff(hostMs);
        fleet.nats.controller(0).cutOff(controllerMs);
      }),
    ),
  );
});

describe('the host of one run', () => {
  it.each([0, 15_000, 60_000])('fails if the streams are deleted %i ms after the controller has died', (ms) =>
    withFleet(async (fleet) => {
      const [ofRun, ofPool] = [fleet.host({ run: 'main' }), fleet.host()];
      const run = fleet.run(chores(2, { ms: 30_000 }));
      await pass(1_000);
      run.kill();
      await pass(ms);
      fleet.nats.deleteStreams();
      await pass(12_000);
      expect([ofRun, ofPool].map(({ status$ }) => latest(status$).phase)).toEqual(['failed', 'waiting']);
      await expect(ofRun.closed).rejects.toThrow(RunDeletedError);
      await expect(ofRun.closed).rejects.toThrow('RG_pool_main_RESULTS');
    }),
  );

  it.each(['cut off', 'deaf'])('leaves in order if it was %s when the run ended', (how) =>
    withFleet(
      async (fleet) => {
        const host = fleet.host({ run: 'main' });
        fleet.host();
        const run = fleet.run(chores(4, { ms: 1_000 }));
        await pass(500);
        if (how === 'cut off') fleet.nats.host('h0').cutOff(30_000);
        await resultsOf(run);
        await pass(60_000);
        expect(latest(host.status$).phase).toBe('stopped');
      },
      how === 'deaf' ? { lose: blackout({ role: 'host', from: 500, ms: 30_000 }) } : {},
    ),
  );
});

it('a run ends if the server has lost a result that it had confirmed, and the next controller finishes it', () => {
  const { append } = StreamStore.prototype;
  let answers = 0;
  const lossy = vi.spyOn(StreamStore.prototype, 'append').mockImplementation(function (this: StreamStore, ...request) {
    return request[0].endsWith('RESULTS') && ++answers === 3 ? [undefined, 3] : append.apply(this, request);
  });
  onTestFinished(() => lossy.mockRestore());
  return withFleet(async (fleet) => {
    fleet.host();
    const tasks = chores(5, { ms: 100 });
    const first = fleet.run(tasks);
    await pass(40_000);
    expect(first.ending).toBeInstanceOf(ConnectionError);
    expect(`${first.ending}`).toContain('lost messages of RG_pool_main_RESULTS');
    expect([...first.results, ...(await resultsOf(fleet.run(tasks)))].sort()).toEqual(['0', '1', '2', '3', '4']);
  });
});
