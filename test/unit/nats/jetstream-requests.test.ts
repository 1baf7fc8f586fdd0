import { expect, it, onTestFinished, vi } from 'vitest';
import { JetStreamRequests } from '../../../src/addons/nats/broker/jetstream-requests.js';
import { natsStream } from '../../../src/addons/nats/broker/nats-stream.js';
import type { Session } from '../../../src/addons/nats/broker/session.js';

/** A stream behind a server that answers pings at once, and requests after `ms`. */
function streamBehind(ms: number, answer: object) {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  let receive: (message: object) => void;
  const session = {
    state: 'connected',
    inbox: () => 'inbox',
    roundTrip: async () => undefined,
    subscribe(_: string, listener: typeof receive) {
      receive = listener;
    },
    publish: (_subject: string, _data: unknown, { reply }: { reply: string }) =>
      setTimeout(() => receive({ subject: reply, data: [0], json: () => answer }), ms),
  };
  return natsStream(new JetStreamRequests(session as unknown as Session), 'name', 'subject');
}

it('requests learn to wait for answers that always come late, as behind a leaf node', async () => {
  const stream = streamBehind(5_000, { seq: 1 });
  const stored = vi.fn();
  const append = (): void => stream.append(Uint8Array.of(1), undefined, (...[fault]) => (fault ? append() : stored()));
  append();
  await vi.advanceTimersByTimeAsync(15_000);
  expect(stored).toHaveBeenCalledOnce();
});

it.each([
  [{ name: 'cluster' }, 'unavailable'],
  [{ name: 'cluster', leader: 'one' }, undefined],
  [undefined, undefined],
])('a stream in a cluster is available only with a leader: %o', async (cluster, kind) => {
  const kinds: unknown[] = [];
  streamBehind(1, { cluster, config: {}, state: {} }).info((...[fault]) => kinds.push(fault?.kind));
  await vi.advanceTimersByTimeAsync(1);
  expect(kinds).toEqual([kind]);
});
