import { jetstreamManager } from '@nats-io/jetstream';
import { connect, type Msg, type NatsConnection } from '@nats-io/transport-node';
import { inlineNats } from 'rearguard/testing';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { freePorts } from '../../scripts/nats-server.mjs';
import { expectNothingLeftBehind } from '../support/footprint.js';
import { connectBroker, streamOf } from '../support/nats/broker.js';
import { natsServer } from '../support/nats/server.js';

const server = natsServer({ jetstream: 'max_file_store: 2GB' });

const PATIENT = { timeout: 20_000 };

async function client(): Promise<NatsConnection> {
  const nc = await connect({ servers: server().url });
  onTestFinished(() => nc.close());
  return nc;
}

const open = async (name: string) => streamOf(await connectBroker(server().url).broker, name);

const inline = inlineNats({ storageBytes: 2 ** 31 });

describe.each([
  ['a server', () => server().url],
  ['inlineNats', () => inline],
])('the contract of a broker, with %s', (_, connection) => {
  const open = async (name: string) => streamOf(await connectBroker(connection()).broker, name);

  it('stays as it is when it is created again, and is another one after a deletion', async () => {
    const stream = await open('twice');
    const [first, rival] = await Promise.all([stream.create(2 ** 30), stream.create(2 ** 30 + 1)]);
    expect(rival).toEqual(first);
    await stream.append();
    expect(await stream.create(5_000)).toEqual({ ...first, first: 1, last: 1 });
    await stream.delete();
    expect((await stream.create()).created).not.toBe(first.created);
  });

  it('says that it is missing, not that JetStream is off', async () => {
    const stream = await open('missing');
    for (const request of [stream.info, stream.delete, () => stream.purge(5)])
      await expect(request()).rejects.toEqual({ kind: 'missing', message: 'stream not found' });
    await expect(stream.append()).rejects.toMatchObject({
      kind: 'unavailable',
      message: expect.stringContaining('missing'),
    });
  });

  it('appends only after the expected message', async () => {
    const stream = await open('fenced');
    await stream.create();
    expect(await stream.append(1, 0)).toBe(1);
    await expect(stream.append(1, 0)).rejects.toMatchObject({ kind: 'conflict' });
    expect(await stream.append(1, 1)).toBe(2);
  });

  it('is full until it is purged', async () => {
    const stream = await open('full');
    await expect(stream.create(2 ** 40)).rejects.toMatchObject({ kind: 'full' });
    await stream.create(1_000);
    await expect(stream.append(2_000)).rejects.toMatchObject({ kind: 'full' });
    await stream.append(600);
    await stream.purge(0);
    await stream.purge(1);
    await expect(stream.append(600)).rejects.toMatchObject({ kind: 'full' });
    await stream.purge(2);
    expect(await stream.append(600)).toBe(2);
  });

  it('reads messages of the maximum size, more than flow control lets pass at once', async () => {
    const broker = await connectBroker(connection()).broker;
    const stream = streamOf(broker, 'large');
    await stream.create();
    for (let last = 0; last < 8; last++) await stream.append(broker.maxMessageBytes, last);
    expect(await stream.follow(2).upTo(8)).toEqual([2, 3, 4, 5, 6, 7, 8]);
  });

  it('waits for its stream, skips what was purged, and deletes its consumer', async () => {
    const stream = await open('purged');
    const early = stream.follow(3);
    await stream.create();
    await Promise.all([stream.append(), stream.append(0), stream.append()]);
    await stream.purge(2);
    const late = stream.follow(1);
    await Promise.all([early.upTo(3), late.upTo(3)]);
    await stream.purge(4);
    await stream.append();
    expect(await early.upTo(4)).toEqual([3, 4]);
    expect(await late.upTo(4)).toEqual([2, 3, 4]);
    early.stop();
    await expect.poll(stream.info, PATIENT).toMatchObject({ readers: 1 });
  });

  it('counts from 1, and goes on counting after a purge', async () => {
    const stream = await open('counted');
    expect(await stream.create(1_000)).toMatchObject({ first: 0, last: 0, maxBytes: 1_000, readers: 0 });
    await stream.purge((await stream.append()) + 1);
    expect(await stream.info()).toMatchObject({ first: 2, last: 1 });
    expect(await stream.append(1, 1)).toBe(2);
  });

  it('delivers in order to those who listen, also what is published just before leaving', async () => {
    const sender = connectBroker(connection());
    const receiver = await connectBroker(connection()).broker;
    const heard: number[] = [];
    const listen = (subject: string) => receiver.subscribe(subject, (bytes) => heard.push(...bytes));
    listen('news');
    listen('news')();
    listen('other');
    // After an answer, the server knows the subscriptions.
    await expect(streamOf(receiver, 'none').info()).rejects.toBeDefined();
    for (const byte of [1, 2, 3]) (await sender.broker).publish('news', Uint8Array.of(byte));
    await sender.leave();
    await expect.poll(() => heard, PATIENT).toEqual([1, 2, 3]);
  });
});

describe('a stream', () => {
  it('does not give up a request that is still on its way', async () => {
    const stream = await open('distant');
    vi.useFakeTimers({ toFake: ['setInterval'] });
    const created = stream.create();
    // Nothing can have come back meanwhile.
    vi.advanceTimersByTime(60_000);
    vi.useRealTimers();
    await expect(created).resolves.toMatchObject({ last: 0 });
  });

  it('refuses replicas without a cluster', async () => {
    await expect((await open('alone')).create(1_000, 3)).rejects.toMatchObject({ kind: 'refused' });
  });
});

describe('a reader', () => {
  it('begins again with few messages ahead if answers wait behind the messages', async () => {
    const nc = await client();
    const stream = streamOf(await connectBroker(nc).broker, 'crowded');
    await stream.create();
    const sequences: number[] = [];
    while (sequences.length < 16) sequences.push(await stream.append(500_000));
    vi.useFakeTimers({ toFake: ['setInterval'] });
    onTestFinished(() => void vi.useRealTimers());
    const publish = nc.publish.bind(nc);
    vi.spyOn(nc, 'publish').mockImplementation((subject, ...rest) => {
      publish(subject, ...rest);
      if (subject.includes('STREAM.INFO')) vi.advanceTimersByTime(1_000);
    });
    const subscribe = vi.spyOn(nc, 'subscribe');
    expect(await stream.follow(1).upTo(16)).toEqual(sequences);
    expect(subscribe.mock.calls.length).toBeGreaterThan(1);
  });

  it('goes on after its consumer was deleted by hand', async () => {
    const stream = await open('robbed');
    await stream.create();
    const reader = stream.follow(1);
    await reader.upTo(await stream.append());
    const { consumers } = await jetstreamManager(await client());
    for await (const { name } of consumers.list('robbed')) await consumers.delete('robbed', name);
    expect(await reader.upTo(await stream.append())).toEqual([1, 2]);
  });

  it.each([2, 3])('reads again when message %i of 3 was lost on its way', async (lost) => {
    const nc = await client();
    const stream = streamOf(await connectBroker(nc).broker, `lossy${lost}`);
    await stream.create();
    for (const bytes of [1, 2, 3]) await stream.append(bytes);
    const subscribe = nc.subscribe.bind(nc);
    vi.spyOn(nc, 'subscribe').mockImplementationOnce((subject, options) =>
      subscribe(subject, {
        callback: (error, message) => void (message.data.length === lost || options?.callback?.(error, message)),
      }),
    );
    expect(await stream.follow(1).upTo(3)).toEqual([1, 2, 3]);
  });

  it('does not take a gap for a purge before a new consumer has seen it', async () => {
    const nc = await client();
    const stream = streamOf(await connectBroker(nc).broker, 'skipping');
    await stream.create();
    for (const bytes of [1, 2, 3]) await stream.append(bytes);
    const subscribe = nc.subscribe.bind(nc);
    const skipping = (message: Msg) =>
      Object.create(message, { reply: { value: message.reply?.replace('.1.2.2.', '.1.3.2.') } });
    vi.spyOn(nc, 'subscribe').mockImplementationOnce((subject, options) =>
      subscribe(subject, { callback: (error, message) => options?.callback?.(error, skipping(message)) }),
    );
    expect(await stream.follow(1).upTo(3)).toEqual([1, 2, 3]);
  });

  it('goes on after restarts of the server, in the same stream', async () => {
    const { broker, reconnection } = connectBroker(server().url);
    const stream = streamOf(await broker, 'restarted');
    const { created } = await stream.create();
    const reader = stream.follow(1);
    for (const end of [server().kill, server().stop]) {
      await stream.append();
      const back = reconnection();
      await end();
      await expect(stream.info()).rejects.toMatchObject({ kind: 'unavailable' });
      await server().start();
      await back;
      expect(await stream.info()).toMatchObject({ created });
    }
    expect(await reader.upTo(await stream.append())).toEqual([1, 2, 3]);
  });
});

it('frees a large message only after it was sent, and never one that shares its buffer', async () => {
  const broker = await connectBroker(server().url).broker;
  const [whole, part] = [new Uint8Array(5e5).fill(7), new Uint8Array(5e5).subarray(1)];
  const heard = new Promise((resolve) => broker.subscribe('freed', (bytes) => resolve(bytes.at(-1))));
  await streamOf(broker, 'freed').create(1_000);
  broker.publish('freed', whole);
  for (const bytes of [whole, part]) broker.free?.(bytes);
  expect([await heard, whole.length, part.length]).toEqual([7, 0, 5e5 - 1]);
});

describe('disconnecting', () => {
  expectNothingLeftBehind();

  it('sends what was published', async () => {
    const nc = await client();
    const heard = new Promise((resolve) => nc.subscribe('last', { callback: (_, { data }) => resolve(data.length) }));
    await nc.flush();
    const { broker, leave } = connectBroker(server().url);
    (await broker).publish('last', new Uint8Array(1e6));
    await leave();
    expect(await heard).toBe(1e6);
    await nc.close();
  });

  it('calls no callback, and leaves a connection that was given open', async () => {
    const nc = await client();
    const connection = connectBroker(nc);
    const broker = await connection.broker;
    const called = vi.fn();
    broker.subscribe('late', called);
    broker.publish('late', new Uint8Array(1));
    broker.stream('late', 'test.late').info(called);
    broker.stream('late', 'test.late').follow(1, called);
    await connection.leave();
    await nc.request('$JS.API.INFO');
    expect(called).not.toHaveBeenCalled();
    await nc.close();
  });

  it('ends the tries to connect', async () => {
    const { failure, leave } = connectBroker(`127.0.0.1:${(await freePorts(1))[0]}`);
    await leave();
    expect(await Promise.race([failure, 'silent'])).toBe('silent');
  });

  it('is a failure if the owner of the connection does it', async () => {
    const nc = await client();
    const { broker, failure } = connectBroker(nc);
    await broker;
    await nc.close();
    expect(await failure).toMatchObject({ name: 'ConnectionError', message: 'the connection to NATS was closed' });
    expect(await connectBroker(nc).failure).toMatchObject({ message: 'the connection that was given is closed' });
  });
});
