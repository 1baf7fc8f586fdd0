import { once } from 'node:events';
import { createRequire } from 'node:module';
import { type AddressInfo, createConnection, createServer, type Socket } from 'node:net';
import { pipeline } from 'node:stream';
import { inspect } from 'node:util';
import { createPool } from 'rearguard';
import {
  ConnectionError,
  createNatsQueue,
  type NatsQueueOptions,
  remote,
  ServerVersionError,
  serve,
} from 'rearguard/nats';
import { inlineWorker } from 'rearguard/testing';
import { beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { dial } from '../../../src/addons/nats/connect.js';
import { runCommand } from '../../support/command.js';
import { launch } from '../../support/launch.mjs';
import { expectNothingLeftBehind } from '../../support/leaks.js';
import { startLink } from '../../support/nats/link.js';
import { findNatsServer, freePorts } from '../../support/nats/nats-server.mjs';
import { echoThroughQueue } from '../../support/nats/queue-job.js';
import { natsServer } from '../../support/nats/server.js';

describe('connecting', () => {
  expectNothingLeftBehind();

  /** Starts a fake server that reports this version and answers pings. */
  async function startFakeServer(version: string): Promise<string> {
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

  /** Expects that a publisher and a consumer both fail with this message. */
  async function expectBothToFail(connection: NatsQueueOptions['connection'], message: RegExp): Promise<void> {
    const error = { name: 'ConnectionError', message: expect.stringMatching(message) };
    for (const tasks of [[1], []])
      await expect(echoThroughQueue({ connection, name: 'none' }, tasks)).rejects.toMatchObject(error);
  }

  describe('a server without JetStream', () => {
    let port: number | undefined;
    beforeAll(async () => {
      [port] = await freePorts(1);
      const { bin = 'nats-server' } = findNatsServer();
      const server = launch(bin, ['--addr', '127.0.0.1', '--port', `${port}`], { dieWithParent: true });
      return () => server.kill();
    });

    it('is rejected', () =>
      expectBothToFail(`127.0.0.1:${port}`, /has no JetStream: start it with --jetstream, or set default_js_domain/));

    it("is rejected on a user's connection from the CommonJS copy of the client", async () => {
      const connection = await createRequire(import.meta.url)('@nats-io/transport-node').connect({ port });
      onTestFinished(() => connection.close());
      await expect(echoThroughQueue({ connection, name: 'none' }, [1])).rejects.toThrow(/has no JetStream/);
    });
  });

  describe('a user with restricted permissions', () => {
    const server = natsServer({
      config: `accounts {
      with { jetstream: enabled, users: [
        { user: limited, password: p }
        { user: deaf, password: p, permissions: { subscribe: { deny: "_INBOX.>" } } }
      ] }
      without { users: [{ user: plain, password: p }] }
    }`,
    });
    const as = (user: string) => ({ servers: server().url, user, pass: 'p' });

    it('gets an error that suggests inboxPrefix', () => expectBothToFail(as('deaf'), /set inboxPrefix/));

    it('gets an error if the account has no JetStream', async () => {
      const job = echoThroughQueue({ connection: as('plain'), name: 'none' }, [1]);
      await expect(job).rejects.toThrow(/JetStream not enabled for account/i);
    });

    it('gets an error if the URL requires TLS and the server has none', () =>
      expectBothToFail(server().url.replace('nats:', 'tls:'), /the server does not support TLS/));

    it('is told by the command to leave out its TLS flags', async () => {
      const { stderr } = await runCommand(['queue', 'status', 'none', '--nats', server().url.replace('nats:', 'tls:')]);
      expect(stderr).toContain('connect without tls:// and the --tls-* flags');
    });

    it('gets an error if the server has no TLS', () =>
      expectBothToFail({ ...as('limited'), tls: {} }, /the server does not support TLS/));
  });

  describe('a server version that is known to lose tasks', () => {
    it('is rejected by a publisher, with its version and the required one', async () => {
      const connection = await startFakeServer('2.10.27');
      const job = echoThroughQueue({ connection, name: 'old' }, [1]);
      const error = await job.catch((error: unknown) => error);
      expect(error).toBeInstanceOf(ServerVersionError);
      expect(error).toMatchObject({
        version: '2.10.27',
        message: expect.stringMatching(/nats-server 2\.10\.27 .* use 2\.14\.0 or later/),
      });
    });

    it('is rejected by a consumer', async () => {
      const job = echoThroughQueue({ connection: await startFakeServer('2.12.4'), name: 'old' });
      await expect(job).rejects.toThrow('nats-server 2.12.4');
    });

    it('is rejected by a remote pool and by a machine', async () => {
      const options = { connection: await startFakeServer('2.10.27'), name: 'old' };
      const caller = createPool(remote(options));
      await expect(caller.run(1)).rejects.toThrow('nats-server 2.10.27');
      await caller.terminate().catch(() => undefined);
      await using machine = createPool(
        inlineWorker((n: number) => n),
        { size: 1 },
      );
      await expect(serve(machine, options).closed).rejects.toThrow('nats-server 2.10.27');
    });
  });

  describe('a server that rejects the connection', () => {
    const server = natsServer({ config: 'authorization { user: somebody, password: secret }' });

    it('is reported immediately, without the password', async () => {
      const connection = server().url.replace('//', '//somebody:wrong@');
      const job = echoThroughQueue({ connection, name: 'refused' }, [1]);
      const error = await job.catch((error: unknown) => error);
      expect(error).toBeInstanceOf(ConnectionError);
      expect((error as Error).message).toMatch(/^no connection to NATS at nats:\/\/127\.0\.0\.1:\d+: .*Authorization/);
      expect((error as Error).cause).toMatchObject({ name: 'AuthorizationError' });
    });

    it.each([
      ['a URL', (url: string) => new URL(url)],
      ['a URL among the servers', (url: string) => ({ servers: [new URL(url)] }) as never],
      [
        'an address beside an unset user and pass',
        (url: string) => ({ servers: url, user: undefined, pass: undefined }) as never,
      ],
      [
        'an address whose password an option overrides',
        (url: string) => ({ servers: url.replace('cret', ''), pass: 'secret' }),
      ],
    ])('accepts the login in %s', async (_, form) => {
      const connection = form(server().url.replace('//', '//somebody:s%65cret@'));
      expect(await echoThroughQueue({ connection, name: 'accepted' }, [1])).toEqual([1]);
    });
  });

  describe('a server that requires a token', () => {
    const server = natsServer({ config: 'authorization { token: hunter2 }' });
    const run = (token: string) =>
      echoThroughQueue({ connection: server().url.replace('//', `//${token}@`), name: 'token' }, [1]);

    it('gets the one in the address', async () => expect(await run('hunter2')).toEqual([1]));

    it.each(['tcp://', 'NATS://', ''])('is reached with the scheme "%s"', async (scheme) => {
      const connection = server().url.replace('nats://', `${scheme}hunter2@`);
      expect(await echoThroughQueue({ connection, name: 'scheme' }, [1])).toEqual([1]);
    });

    it.each(['ssl://', 'nats+tls://', 'https://'])(
      'is not sent the token for the unknown scheme %s',
      async (scheme) => {
        const connection = server().url.replace('nats://', `${scheme}hunter2@`);
        const error = await echoThroughQueue({ connection, name: 'scheme' }, [1]).catch((error: unknown) => error);
        expect(error).toMatchObject({ name: 'OptionError', message: expect.stringContaining('For TLS, use tls://') });
        expect(inspect(error, { showHidden: true, depth: 9 })).not.toContain('hunter2');
      },
    );

    it('gets it beside an unset option', async () => {
      const connection = { servers: server().url.replace('//', '//hunter2@'), token: undefined } as never;
      expect(await echoThroughQueue({ connection, name: 'unset' }, [1])).toEqual([1]);
    });

    it('rejects a wrong one, which the error does not show', async () => {
      const printed = inspect(await run('hunter3').catch((error: unknown) => error), { showHidden: true, depth: 9 });
      expect(printed).toContain('the server rejected the credentials');
      expect(printed).not.toContain('hunter3');
    });
  });
});

describe('a login that is too slow for the server', () => {
  const server = natsServer({ config: 'authorization { user: somebody, password: secret, timeout: 0.25 }' });

  /** Starts a proxy. `stall` drops its connections, and withholds the logins of the next `count`. */
  async function startProxy() {
    const sockets: Socket[] = [];
    let stalls = 0;
    const proxy = createServer((client) => {
      const upstream = createConnection(server().port, '127.0.0.1');
      sockets.push(client, upstream);
      pipeline(upstream, client, () => undefined);
      if (stalls-- <= 0) pipeline(client, upstream, () => undefined);
    }).listen(0, '127.0.0.1');
    await once(proxy, 'listening');
    const stall = (count: number): void => {
      stalls = count;
      for (const socket of sockets) socket.destroy();
    };
    onTestFinished(() => {
      proxy.close();
      stall(0);
    });
    return { url: `nats://somebody:secret@127.0.0.1:${(proxy.address() as AddressInfo).port}`, stall };
  }

  it('is retried for the first connection', async () => {
    const { url, stall } = await startProxy();
    stall(2);
    expect(await echoThroughQueue({ connection: url, name: 'first' }, [1])).toEqual([1]);
  });

  it('is retried for a reconnection, however often it happens', async () => {
    const { url, stall } = await startProxy();
    await using queue = createNatsQueue({ connection: url, name: 'again' });
    await queue.add(1);
    stall(3);
    await queue.add(2);
    expect(await queue.counts()).toMatchObject({ waiting: 2 });
  });
});

describe('a stale connection', () => {
  const server = natsServer();

  it('a connection drops an unresponsive server, although its socket is full', async () => {
    using link = await startLink(server().port);
    const nc = await dial({ servers: link.url, pingInterval: 200 }, 'test', new AbortController().signal);
    onTestFinished(() => nc.close());
    const events = nc.status();

    link.freeze();
    for (let n = 0; n < 32; n++) nc.publish('nobody', new Uint8Array(1_000_000));

    const seen: string[] = [];
    for await (const { type } of events) {
      if (type !== 'ping') seen.push(type);
      if (type === 'disconnect') break;
    }
    expect(seen).toEqual(['staleConnection', 'disconnect']);
  });

  it('a connection closes although its server is unresponsive and its socket is full', async () => {
    using link = await startLink(server().port);
    const nc = await dial(link.url, 'test', new AbortController().signal);

    link.freeze();
    for (let n = 0; n < 32; n++) nc.publish('nobody', new Uint8Array(1_000_000));

    await nc.close();
    expect(await nc.closed()).toBeUndefined();
  });

  it('attempts to connect and to reconnect that time out leave no socket open', async () => {
    const closed: Promise<unknown>[] = [];
    const proxy = createServer((socket) => {
      const attempt = closed.push(new Promise((resolve) => socket.on('close', resolve)));
      // Every other attempt gets no greeting.
      if (attempt % 2 === 0) pipeline(socket, createConnection(server().port, '127.0.0.1'), socket, () => undefined);
    }).listen(0, '127.0.0.1');
    onTestFinished(() => void proxy.close());
    await once(proxy, 'listening');

    const { port } = proxy.address() as AddressInfo;
    const nc = await dial({ port, timeout: 200 }, 'test', new AbortController().signal);
    const events = nc.status();
    await nc.reconnect();
    for await (const { type } of events) if (type === 'reconnect') break;
    await nc.flush();
    await nc.close();
    expect((await Promise.all(closed)).length).toBeGreaterThanOrEqual(4);
  });
});
