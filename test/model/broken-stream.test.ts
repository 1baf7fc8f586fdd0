import { describe, expect, it, onTestFinished, vi } from 'vitest';
import type { BrokerStream, StreamFault } from '../../src/contract/broker.js';
import { faultOf, NO_ANSWER } from '../../src/nats/broker/stream-faults.js';
import { InlineConnection } from '../../src/testing/nats/inline-connection.js';
import { chores, pass, resultsOf, sleep, withFleet } from '../support/fleet/fleet.js';

const description = 'error opening msg block file ["1.blk"]: open 1.blk: no such file or directory';
const NO_FILES = faultOf({ code: 503, err_code: 10077, description }, true);

/** Replaces methods of the state stream for all who connect from now on. */
function changeState(change: (stream: BrokerStream) => Partial<BrokerStream>): void {
  const { stream: real } = InlineConnection.prototype;
  const spy = vi.spyOn(InlineConnection.prototype, 'stream').mockImplementation(function (
    this: InlineConnection,
    ...names
  ) {
    const stream = real.apply(this, names);
    return stream.name.endsWith('_STATE') ? { ...stream, ...change(stream) } : stream;
  });
  onTestFinished(() => spy.mockRestore());
}

/** The state stream takes so many records, and then fails until it is deleted. */
function failAfter(records: number, fault: StreamFault): void {
  let left = records;
  changeState((stream) => ({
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
      changeState(() => ({ follow: () => () => undefined }));
      fleet.run(chores(3));
      await pass(100);
      const standby = fleet.run(chores(3));
      await pass(60_000);
      expect(`${standby.ending}`).toMatch(/^ConnectionError: .*_STATE .*cannot be read/);
    }));
});
