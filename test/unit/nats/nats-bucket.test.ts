import type { MsgHdrs, NatsConnection } from '@nats-io/transport-node';
import { expect, it, onTestFinished } from 'vitest';
import { JetStreamRequests } from '../../../src/addons/nats/broker/jetstream-requests.js';
import { natsBucket } from '../../../src/addons/nats/broker/nats-bucket.js';
import type { Session } from '../../../src/addons/nats/broker/session.js';
import type { Reply } from '../../../src/base/contract/broker.js';

const error = (code: number, reason: number, description: string) => ({
  error: { code, err_code: reason, description },
});
const answerTo = <V>(request: (reply: Reply<V>) => void) =>
  new Promise((resolve) => request((...[fault, value]) => resolve(fault?.kind ?? value)));

/** A bucket behind a server that gives these answers, one after the other. */
function bucketBehind(...answers: object[]) {
  const asked: string[] = [];
  let receive: (message: object) => void;
  const session = {
    state: 'connected',
    inbox: () => 'inbox',
    roundTrip: async () => undefined,
    subscribe(_: string, listener: typeof receive) {
      receive = listener;
    },
    publish(subject: string, _: unknown, { reply, headers }: { reply: string; headers?: MsgHdrs }) {
      asked.push([subject, ...(headers?.keys() ?? []).map((name) => headers?.get(name))].join(' '));
      queueMicrotask(() => receive({ subject: reply, data: Buffer.from(JSON.stringify(answers.shift())) }));
    },
  };
  const nc = {
    options: {},
    getServerVersion: () => ({ major: 2, minor: 10, micro: 0 }),
    features: { get: () => ({ ok: true }) },
  };
  const requests = new JetStreamRequests(nc as unknown as NatsConnection, session as unknown as Session);
  onTestFinished(() => requests.clear());
  return { bucket: natsBucket(requests, 'b'), asked };
}

const missing = error(404, 10059, 'stream not found');

it.each([
  [{ config: { max_bytes: 7 }, state: {} }, 7],
  [missing, 'full'],
])('a bucket without room is full, unless somebody else has just made it: %o', async (info, expected) => {
  const { bucket } = bucketBehind(missing, error(500, 10047, 'insufficient storage resources available'), info);
  expect(await answerTo<number>((reply) => bucket.create({ replicas: 1, maxBytes: 9, ttlMs: 0 }, reply))).toBe(
    expected,
  );
});

it.each([
  [{ stream: 'KV_b', seq: 5 }, 5],
  [error(400, 10071, 'wrong last sequence: 4'), 'conflict'],
  [error(400, 10164, 'wrong last sequence'), 'conflict'],
  [error(503, 10077, 'maximum bytes exceeded'), 'full'],
])('a write names the revision that it replaces, even 0: %o', async (answer, expected) => {
  const { bucket, asked } = bucketBehind(answer);
  expect(await answerTo<number>((reply) => bucket.update('k', Uint8Array.of(1), 0, reply))).toBe(expected);
  expect(asked).toEqual(['$KV.b.k 0']);
});

it('reads go to the leader, and not to a replica that may lag behind', async () => {
  const message = { subject: '$KV.b.k', seq: 3, data: 'AQ==', time: '2020-01-01T00:00:00Z' };
  const { bucket, asked } = bucketBehind({ message }, { seq: 4 }, error(404, 10037, 'no message found'));
  const read = () => answerTo((reply) => bucket.get('k', reply));
  expect(await read()).toEqual({ revision: 3, bytes: Uint8Array.of(1) });
  await answerTo((reply) => bucket.delete('k', reply));
  expect(await read()).toBeUndefined();
  expect(asked).toEqual(['$JS.API.STREAM.MSG.GET.KV_b', '$KV.b.k DEL', '$JS.API.STREAM.MSG.GET.KV_b']);
});
