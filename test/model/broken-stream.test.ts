import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { faultOf, NO_ANSWER } from '../../src/addons/nats/broker/stream-faults.js';
import { InlineConnection } from '../../src/addons/testing/nats/inline-connection.js';
import type { BrokerStream, StreamFault } from '../../src/base/contract/broker.js';
import { chores, pass, resultsOf, settle, sleep, withFleet } from '../support/fleet/fleet.js';

const description = 'error opening msg block file ["1.blk"]: open 1.blk: no such file or directory';
const NO_FILES = faultOf({ code: 503, err_code: 10077, description }, true);

/** Replaces methods of a stream for all who connect from now on. */
function changeStream(kind: string, change: (stream: BrokerStream) => Partial<BrokerStream>): void {
  const { stream: real } = InlineConnection.prototype;
  const spy = vi.spyOn(InlineConnection.prototype, 'stream').mockImplementation(function (
    this: InlineConnection,
    ...names
  ) {
    const stream = real.apply(this, names);
    return stream.name.endsWith(`_${kind}`) ? { ...stream, ...change(stream) } : stream;
  });
  onTestFinished(() => spy.mockRestore());
}

const makeUnreadable = (kind: string): void => changeStream(kind, () => ({ follow: () => () => undefined }));

/** The result stream answers no append while `isBroken`. */
const breakResults = (isBroken: (now: number) => boolean): void =>
  changeStream('RESULTS', (stream) => ({
    append: (bytes, after, reply) =>
      isBroken(Date.now()) ? void sleep(1_500).then(() => reply(NO_ANSWER)) : stream.append(bytes, after, reply),
  }));

/** The state stream takes so many records, and then fails until it is deleted. */
function failAfter(records: number, fault: StreamFault): void {
  let left = records;
  changeStream('STATE', (stream) => ({
    append: (bytes, after, reply) =>
      left-- > 0 ? stream.append(bytes, after, reply) : void sleep(1_500).then(() => reply(fault)),
    delete(reply) {
      left = Number.POSITIVE_INFINITY;
      stream.delete(reply);
    },
  }));
}

describe('a state stream', () => {
  it('is replaced if it has lost its files', () =>
    withFleet(async (fleet) => {
      failAfter(0, NO_FILES);
      fleet.host();
      expect(await resultsOf(fleet.run(chores(3)))).toHaveLength(3);
    }));

  it.each([
    [0, NO_ANSWER],
    [1, NO_ANSWER],
    [1, NO_FILES],
  ])('is named if it takes nothing after %i records: %o', (records, fault) =>
    withFleet(async (fleet) => {
      failAfter(records, fault);
      const run = fleet.run(chores(3));
      await pass(90_000);
      expect(`${run.ending}`).toMatch(/^ConnectionError: .*_STATE .*takes no messages/);
    }),
  );

  it('is named if it cannot be read', () =>
    withFleet(async (fleet) => {
      makeUnreadable('STATE');
      fleet.run(chores(3));
      await pass(100);
      const standby = fleet.run(chores(3));
      await pass(60_000);
      expect(`${standby.ending}`).toMatch(/^ConnectionError: .*_STATE .*cannot be read/);
    }));
});

describe('a result stream', () => {
  it.each([0, 2_500])(
    'is named by each controller if it takes nothing after %i ms, and the run can go on later',
    (from) =>
      withFleet(async (fleet) => {
        breakResults((now) => now >= from && now < 100_000);
        fleet.host();
        const tasks = chores(5, { ms: 1_000 });
        const results: string[] = [];
        for (const _ of ['first', 'second']) {
          const run = fleet.run(tasks);
          await pass(50_000);
          expect(`${run.ending}`).toMatch(/^ConnectionError: .*_RESULTS .*takes no messages.*restart/);
          results.push(...run.results);
        }
        results.push(...(await resultsOf(fleet.run(tasks))));
        expect(results.sort()).toEqual(tasks.map(({ name }) => name));
      }),
  );

  it('may fail again and again, if it works in between', () =>
    withFleet(async (fleet) => {
      breakResults((now) => now % 25_000 < 20_000);
      fleet.host();
      expect(await resultsOf(fleet.run(chores(20, { ms: 1_000 })))).toHaveLength(20);
    }));

  it('is never purged to its end, because a server that is killed meanwhile counts from 1 again', () =>
    withFleet(async (fleet) => {
      const left: number[] = [];
      changeStream('RESULTS', (stream) => ({
        purge(before, reply) {
          stream.purge(before, reply);
          stream.info((...[, info]) => info && left.push(info.last - info.first + 1));
        },
      }));
      fleet.host();
      await resultsOf(fleet.run(chores(3, { ms: 5_000 })));
      expect(Math.min(...left)).toBe(1);
    }));

  it('is not blamed for the last words of a dead host', () =>
    withFleet(async (fleet) => {
      breakResults((now) => now < 5_000);
      fleet.host();
      const run = fleet.run(chores(1), { ackWait: 120_000 });
      await pass(4_000);
      fleet.killHost('h0');
      await pass(60_000);
      expect(run.ending).toBeUndefined();
    }));

  it('is named if it cannot be read', () =>
    withFleet(async (fleet) => {
      makeUnreadable('RESULTS');
      fleet.host();
      const run = fleet.run(chores(3));
      await pass(40_000);
      expect(`${run.ending}`).toMatch(/^ConnectionError: .*_RESULTS .*cannot be read.* paused its consumer.* disk/);
    }));
});

it('the bucket of shared limits is named if it stores nothing', () =>
  withFleet(async (fleet) => {
    const { bucket: real } = InlineConnection.prototype;
    const spy = vi.spyOn(InlineConnection.prototype, 'bucket').mockImplementation(function (
      this: InlineConnection,
      name,
    ) {
      return { ...real.call(this, name), update: (...[, , , reply]) => void sleep(1_500).then(() => reply(NO_ANSWER)) };
    });
    onTestFinished(() => spy.mockRestore());
    fleet.host();
    const call = fleet.open({ shared: { concurrency: 1 } }).run({ name: 'a' });
    await settle('the call has ended', [call]);
    await expect(call).rejects.toThrow(/_LIMITS.*cannot be used/);
  }));
