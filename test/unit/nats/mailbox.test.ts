import { asyncScheduler } from 'rxjs';
import { expect, it, onTestFinished, vi } from 'vitest';
import { NO_ANSWER } from '../../../src/addons/nats/broker/stream-faults.js';
import { Mailbox } from '../../../src/addons/nats/protocol/mailbox.js';
import type { BrokerStream } from '../../../src/base/contract/broker.js';

it('a purge that has failed is not repeated, because the stream may count from 1 again', () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const follow = vi.fn<BrokerStream['follow']>(() => () => undefined);
  const purge = vi.fn<BrokerStream['purge']>((_, reply) => void setTimeout(() => reply(NO_ANSWER)));
  const stream = { follow, purge } as unknown as BrokerStream;
  const mailbox = new Mailbox({ stream, clock: asyncScheduler, receive: () => undefined });
  for (const position of [40, 1]) {
    follow.mock.lastCall?.[1](position, new Uint8Array(0));
    vi.advanceTimersByTime(3_000);
  }
  mailbox.close();
  expect(purge.mock.calls.map(([before]) => before)).toEqual([41, 2]);
});

it.each([
  ['begins again after a silence, since the stream may repeat positions', 0, 2],
  ['does not give up a packet that a slow line takes long to bring', 12_000, 1],
])('a mailbox %s', (_, lineMs, follows) => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const follow = vi.fn<BrokerStream['follow']>(() => () => undefined);
  const info: BrokerStream['info'] = (reply) =>
    void setTimeout(() => {
      reply(NO_ANSWER);
      if (lineMs > 0) follow.mock.lastCall?.[1](1, new Uint8Array(0));
    }, lineMs);
  const stream = { follow, info, purge: vi.fn() } as unknown as BrokerStream;
  const mailbox = new Mailbox({ stream, clock: asyncScheduler, receive: () => undefined });
  vi.advanceTimersByTime(14_000 + lineMs);
  mailbox.close();
  expect(follow).toHaveBeenCalledTimes(follows);
});
