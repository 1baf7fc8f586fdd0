import { jetstreamManager } from '@nats-io/jetstream';
import type { NatsConnection } from '@nats-io/transport-node';
import { expect, it, onTestFinished, vi } from 'vitest';
import { JetStreamRequests } from '../../../src/addons/nats/broker/jetstream-requests.js';
import { natsStream } from '../../../src/addons/nats/broker/nats-stream.js';
import type { Session } from '../../../src/addons/nats/broker/session.js';

/** A stream behind a server that answers pings at once, and requests after `ms`. */
async function streamBehind(ms: number | (() => number), answer: object, stuck?: () => void) {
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
      setTimeout(
        () => receive({ subject: reply, data: Buffer.from(JSON.stringify(answer)) }),
        typeof ms === 'number' ? ms : ms(),
      ),
  };
  const requests = new JetStreamRequests(
    { options: {} } as unknown as NatsConnection,
    session as unknown as Session,
    stuck,
  );
  const manager = await jetstreamManager(requests.connection, { checkAPI: false });
  const names = { name: 'name', subject: 'subject', subjects: undefined };
  return natsStream({ requests, manager, client: manager.jetstream() }, names);
}

it('requests learn to wait for answers that always come late, as behind a leaf node', async () => {
  const stream = await streamBehind(5_000, { seq: 1 });
  const stored = vi.fn();
  const append = (): void => stream.append(Uint8Array.of(1), undefined, (...[fault]) => (fault ? append() : stored()));
  append();
  await vi.advanceTimersByTimeAsync(15_000);
  expect(stored).toHaveBeenCalledOnce();
});

it.each([
  [1_000, false],
  [60_000, true],
])('if writes are answered after %i ms, another server is tried: %s', async (ms, isLeft) => {
  const stuck = vi.fn();
  const stream = await streamBehind(ms, { seq: 1 }, stuck);
  const append = (): void => stream.append(Uint8Array.of(1), undefined, append);
  append();
  await vi.advanceTimersByTimeAsync(4_000);
  expect(stuck).toHaveBeenCalledTimes(Number(isLeft));
});

it('a former leader that refuses some writes does not count as one that works', async () => {
  const stuck = vi.fn();
  let count = 0;
  const refusal = { error: { code: 400, err_code: 10164, description: 'wrong last sequence' } };
  const stream = await streamBehind(() => (count++ % 2 ? 60_000 : 1), refusal, stuck);
  const append = (): void => stream.append(Uint8Array.of(1), undefined, append);
  append();
  await vi.advanceTimersByTimeAsync(4_000);
  expect(stuck).toHaveBeenCalledOnce();
});

it.each([
  [{ name: 'cluster' }, 'unavailable'],
  [{ name: 'cluster', leader: 'one' }, undefined],
  [undefined, undefined],
])('a stream in a cluster is available only with a leader: %o', async (cluster, kind) => {
  const kinds: unknown[] = [];
  (await streamBehind(1, { cluster, config: {}, state: {} })).info((...[fault]) => kinds.push(fault?.kind));
  await vi.advanceTimersByTimeAsync(1);
  expect(kinds).toEqual([kind]);
});
