import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createServer } from 'node:net';
import { connect } from '@nats-io/transport-node';
import { ConnectionError, natsPool, ServerVersionError, serveWorkers } from 'rearguard/nats';
import { lastValueFrom } from 'rxjs';
import { beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { findNatsServer, freePorts, tie } from '../../scripts/nats-server.mjs';
import type { Broker } from '../../src/base/contract/broker.js';
import { expectNothingLeftBehind } from '../support/footprint.js';
import { connectBroker, streamOf } from '../support/nats/broker.js';
import { natsWorker, QUICK } from '../support/nats/runs.js';
import { natsServer } from '../support/nats/server.js';

expectNothingLeftBehind();

/** Starts a fake server that reports this version and answers pings. */
async function pretender(version: string): Promise<string> {
  const info = {
    server_id: 'X',
    server_name: 'X',
    version,
    proto: 1,
    go: '',
    host: '127.0.0.1',
    port: 0,
    headers: true,
    max_payload: 2 ** 20,
    jetstream: true,
    client_id: 1,
  };
  const server = createServer((socket) => {
    socket.write(`INFO ${JSON.stringify(info)}\r\n`);
    socket.on('data', (data) => {
      if (data.includes('PING')) socket.write('PONG\r\n');
    });
    socket.on('error', () => undefined);
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  onTestFinished(() => new Promise<void>((resolve) => server.close(() => resolve())));
  return `nats://127.0.0.1:${(server.address() as { port: number }).port}`;
}

/** Expects that a controller and a host both fail with this message. */
async function expectBothToFail(connection: Parameters<typeof connectBroker>[0], message: RegExp): Promise<void> {
  const error = { name: 'ConnectionError', message: expect.stringMatching(message) };
  await expect(lastValueFrom(natsPool({ connection, name: 'none', scheduler: () => [1] }))).rejects.toMatchObject(
    error,
  );
  await expect(serveWorkers({ connection, name: 'none', worker: natsWorker, size: 1 }).closed).rejects.toMatchObject(
    error,
  );
}

describe('a server without JetStream', () => {
  let port: number | undefined;
  beforeAll(async () => {
    [port] = await freePorts(1);
    const { bin = 'nats-server' } = findNatsServer();
    const child = spawn(bin, ['--addr', '127.0.0.1', '--port', `${port}`], { stdio: 'ignore' });
    tie(child);
    return () => child.kill('SIGKILL') && once(child, 'exit');
  });

  it('is refused', () => expectBothToFail(`127.0.0.1:${port}`, /has no JetStream: start it with --jetstream$/));
});

describe('a user who may not do everything', () => {
  const server = natsServer({
    config: `accounts {
      with { jetstream: enabled, users: [
        { user: limited, password: p, permissions: { publish: { deny: ["test.>", "$JS.API.CONSUMER.>"] }, subscribe: { deny: "test.>" } } }
        { user: deaf, password: p, permissions: { subscribe: { deny: "_INBOX.>" } } }
      ] }
      without { users: [{ user: plain, password: p }] }
    }`,
  });
  const as = (user: string) => ({ servers: server().url, user, pass: 'p' });

  it.each<[string, (broker: Broker) => unknown]>([
    ['cannot publish to test.a', (broker) => broker.publish('test.a', new Uint8Array(1))],
    ['cannot subscribe to test.a', (broker) => broker.subscribe('test.a', () => undefined)],
    [
      'cannot read the stream a',
      (broker) =>
        streamOf(broker, 'a')
          .create()
          .then(() => streamOf(broker, 'a').follow(1)),
    ],
  ])('is told: %s', async (message, act) => {
    const { broker, failure } = connectBroker(as('limited'));
    act(await broker);
    expect(await failure).toMatchObject({ message: expect.stringMatching(`^${message}: .*check the permissions`) });
  });

  it('is told that a request was refused, but not what others on the connection were refused', async () => {
    const nc = await connect(as('limited'));
    const { broker, failure } = connectBroker(nc);
    const stream = streamOf(await broker, 'a');
    nc.publish('test.other');
    expect(await Promise.race([failure, stream.append().catch((fault) => fault)])).toMatchObject({ kind: 'refused' });
    await nc.close();
  });

  it('is told of inboxPrefix', () => expectBothToFail(as('deaf'), /set inboxPrefix/));

  it('is told that the account has no JetStream', async () => {
    const pool$ = natsPool({ connection: as('plain'), name: 'none', scheduler: () => [1] });
    await expect(lastValueFrom(pool$)).rejects.toThrow(/JetStream not enabled for account/i);
  });

  it('is told that the server has no TLS if its address asks for it', () =>
    expectBothToFail(server().url.replace('nats:', 'tls:'), /the server offers no TLS/));

  it('is told that the server has no TLS', () =>
    expectBothToFail({ ...as('limited'), tls: {} }, /the server offers no TLS/));
});

describe('a server that loses tasks', () => {
  it('is refused by the controller, with its version and what is needed', async () => {
    const connection = await pretender('2.9.10');
    const pool$ = natsPool<number, number>({ connection, name: 'old', scheduler: () => [1] });
    const error = await lastValueFrom(pool$).catch((error: unknown) => error);
    expect(error).toBeInstanceOf(ServerVersionError);
    expect(error).toMatchObject({
      version: '2.9.10',
      message: expect.stringContaining('use 2.10.27 or later (tested: 2.10.27 to 2.15)'),
    });
  });

  it('is refused by a host', async () => {
    const host = serveWorkers({ connection: await pretender('2.10.26'), name: 'old', worker: natsWorker, size: 1 });
    await expect(host.closed).rejects.toThrow('nats-server 2.10.26');
  });
});

describe('a server that refuses', () => {
  const server = natsServer({ config: 'authorization { user: somebody, password: secret }' });

  it('is told of at once, without the password', async () => {
    const connection = server().url.replace('//', '//somebody:wrong@');
    const pool$ = natsPool<number, number>({ connection, name: 'refused', scheduler: () => [1] });
    const error = await lastValueFrom(pool$).catch((error: unknown) => error);
    expect(error).toBeInstanceOf(ConnectionError);
    expect((error as Error).message).toMatch(/^no connection to NATS at nats:\/\/127\.0\.0\.1:\d+: .*Authorization/);
  });
});

describe('two controllers of one run', () => {
  const server = natsServer();

  it('both complete when one of them has brought it to its end', async () => {
    const options = { connection: server().url, name: 'twins', ...QUICK };
    const numbers = (from: number): number[] => Array.from({ length: 500 }, (_, n) => n).slice(from);
    const host = serveWorkers<unknown, number>({
      connection: server().url,
      name: 'twins',
      worker: natsWorker,
      size: 2,
    });
    const results: number[] = [];
    const take = (n: number): void => void results.push(n);
    await Promise.all([1, 2].map(() => natsPool<number, number>({ ...options, scheduler: numbers }).forEach(take)));
    await host.close();
    expect(results.sort((a, b) => a - b)).toEqual(numbers(0));
  });
});
