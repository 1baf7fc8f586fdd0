import { rmSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { jetstreamManager } from '@nats-io/jetstream';
import { connect, type Msg, type NatsConnection } from '@nats-io/transport-node';
import { inlineNats } from 'rearguard/testing';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { freePorts, startNatsServer } from '../../scripts/nats-server.mjs';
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

  it('is shared by subjects, and its readers begin again in a new stream of its name', async () => {
    const broker = await connectBroker(connection()).broker;
    const [mine, other] = [streamOf(broker, 'shared', 'mine'), streamOf(broker, 'shared', 'other')];
    expect(await mine.create(Number.POSITIVE_INFINITY)).toMatchObject({ maxBytes: Number.POSITIVE_INFINITY });
    for (const stream of [other, mine, other, mine]) await stream.append();
    const reader = mine.follow(1);
    expect(await reader.upTo(4)).toEqual([2, 4]);
    await mine.purge(5);
    expect(await other.follow(1).upTo(3)).toEqual([1, 3]);
    expect(await mine.follow(1).upTo(await mine.append())).toEqual([5]);
    await reader.upTo(5);
    await mine.delete();
    await mine.create();
    expect(await reader.upTo(await mine.append())).toEqual([2, 4, 5, 1]);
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

  it('works on a connection from another copy of the client', async () => {
    const require = createRequire(import.meta.url);
    const loaded = Object.entries(require.cache).filter(([path]) => path.includes('@nats-io'));
    for (const [path] of loaded) delete require.cache[path];
    const copy: { connect: typeof connect } = require('@nats-io/transport-node');
    Object.assign(require.cache, Object.fromEntries(loaded));
    expect(copy.connect).not.toBe(connect);
    const nc = await copy.connect({ servers: server().url });
    onTestFinished(() => nc.close());
    const stream = streamOf(await connectBroker(nc).broker, 'copied');
    await expect(stream.append()).rejects.toMatchObject({ kind: 'unavailable' });
    await stream.create();
    expect(await stream.follow(1).upTo(await stream.append(1, 0))).toEqual([1]);
    await expect(stream.append(1, 0)).rejects.toMatchObject({ kind: 'conflict' });
  });

  it('takes a limit if its account demands one, and leaves room for others', async () => {
    const account = (name: string, limits: string) =>
      `${name} { users: [{ user: ${name}, password: secret }], jetstream { max_bytes_required: true, ${limits} } }`;
    const limits = { large: 'max_file: 1GB', small: 'max_file: 100MB', narrow: 'disk_max_stream_bytes: 10MB' };
    const accounts = Object.entries(limits).map((entry) => account(...entry));
    const strict = await startNatsServer({ config: `accounts { ${accounts.join('\n')} }` });
    onTestFinished(strict.close);
    const mebibytes: number[] = [];
    for (const user of Object.keys(limits)) {
      const broker = await connectBroker({ servers: strict.url, user, pass: 'secret' }).broker;
      for (const name of ['requests', 'replies'])
        mebibytes.push((await streamOf(broker, name).create(Number.POSITIVE_INFINITY)).maxBytes / 2 ** 20);
    }
    expect(mebibytes).toEqual([256, 256, 32, 32, 4, 4]);
  });

  it('refuses replicas without a cluster', async () => {
    await expect((await open('alone')).create(1_000, 3)).rejects.toMatchObject({ kind: 'refused' });
  });
});

describe('a reader', () => {
  it('asks for few messages at a time, and keeps its consumer through a silence that the line explains', async () => {
    const nc = await client();
    const stream = streamOf(await connectBroker(nc).broker, 'crowded');
    await stream.create();
    const sequences: number[] = [];
    while (sequences.length < 120) sequences.push(await stream.append(sequences.length % 40 === 39 ? 500_000 : 1));
    vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
    onTestFinished(() => void vi.useRealTimers());
    const batches: number[] = [];
    const publish = nc.publish.bind(nc);
    vi.spyOn(nc, 'publish').mockImplementation((subject, data, options) => {
      publish(subject, data, options);
      if (!subject.includes('MSG.NEXT')) return;
      // The messages of the second pull take a minute.
      if (batches.push(JSON.parse(`${data}`).batch) === 2) vi.advanceTimersByTime(60_000);
    });
    const subscribe = vi.spyOn(nc, 'subscribe');
    const reader = stream.follow(1);
    expect(await reader.upTo(120)).toEqual(sequences);
    reader.stop();
    expect([Math.max(...batches), subscribe.mock.calls.length]).toEqual([16, 1]);
  });

  it('goes on after its consumer has fallen silent', async () => {
    const nc = await client();
    const stream = streamOf(await connectBroker(nc).broker, 'silent');
    await stream.create();
    const subscribe = nc.subscribe.bind(nc);
    vi.spyOn(nc, 'subscribe').mockImplementationOnce((subject) => subscribe(subject, { callback: () => undefined }));
    expect(await stream.follow(1).upTo(await stream.append())).toEqual([1]);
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
    const publish = vi.spyOn(nc, 'publish');
    expect(await stream.follow(1).upTo(3)).toEqual([1, 2, 3]);
    // The client must not make a consumer of its own beside the new one.
    const serials = publish.mock.calls.flatMap(([subject]) => /CONSUMER\.CREATE\..*_(\d+)$/.exec(subject)?.[1] ?? []);
    expect(new Set(serials).size).toBe(1);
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

  it('of a shared stream begins again if the server has forgotten the last sequence', async () => {
    const { broker, reconnection } = connectBroker(server().url);
    const stream = streamOf(await broker, 'forgetful', 'mine');
    await stream.create();
    await stream.append();
    const reader = stream.follow(2);
    await reader.upTo(await stream.append());
    const back = reconnection();
    await server().kill();
    rmSync(join(server().folder, 'store/jetstream/$G/streams/forgetful/msgs'), { recursive: true });
    await server().start();
    await back;
    expect(await reader.upTo(await stream.append())).toEqual([2, 1]);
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
