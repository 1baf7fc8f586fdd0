import { inspect } from 'node:util';
import { OptionError } from 'rearguard';
import { createNatsQueue, remote, serve } from 'rearguard/nats';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { watchServer } from '../../../src/addons/nats/connect.js';
import { checkServerVersion } from '../../../src/addons/nats/errors.js';
import { paced } from '../../../src/addons/nats/send-backlog.js';
import { pass } from '../../support/fake-time.js';
import { warnings } from '../../support/warnings.js';

describe('the server version', () => {
  it.each(['2.10.27', '2.10.28', '2.11.0', '2.15.1', '3.0.0', 'v2.12.1-beta'])('is accepted if it is %s', (version) => {
    expect(() => checkServerVersion(version, 'here')).not.toThrow();
  });

  it.each(['2.9.10', '2.10.26', '1.99.99', '', 'what'])('is rejected if it is %j', (version) => {
    expect(() => checkServerVersion(version, '10.0.0.1:4222')).toThrow(
      `nats-server ${version} at 10.0.0.1:4222 is too old`,
    );
    expect(() => checkServerVersion(version, 'here')).toThrow(
      expect.objectContaining({ name: 'ServerVersionError', code: 'REARGUARD_SERVER_VERSION_ERROR', version }),
    );
  });
});

it.each([undefined, null, []])('rejects %j as the servers of a connection', (servers) => {
  for (const open of [createNatsQueue, remote] as ((options: unknown) => unknown)[]) {
    expect(() => open({ name: 'jobs', connection: { servers } })).toThrow('connection has no address');
  }
});

describe('a password', () => {
  const url = 'nats://admin:hunter2@example.com';
  const name = 'jobs';

  it.each<[string, unknown]>([
    ['in place of the options', url],
    ['in a URL in place of the options', new URL(url)],
    ['in an array in place of the options', [{ pass: 'hunter2' }]],
    ['in an array of addresses', { name, connection: [url] }],
    ['in an unknown option', { name, connection: url, pass: 'hunter2' }],
    ['in the name', { name: url, connection: name }],
    ['in another option', { name, connection: url, replicas: { pass: 'hunter2' } }],
    ['with a comma', { name, connection: 'nats://admin:hunter2,x@example.com' }],
    ['with a comma after an @', { name, connection: 'nats://admin:x@hunter2,x@example.com' }],
    ['without a host', { name, connection: 'nats://admin:hunter2' }],
    ['in a query', { name, connection: 'nats://example.com?pass=hunter2' }],
    ['in the second address', { name, connection: { servers: ['example.com', url] } }],
    ['in an option that the client would ignore', { name, connection: { url } }],
    ['in a promise', { name, connection: Promise.resolve(url) }],
  ])('%s is rejected, and not shown', async (_, options) => {
    for (const open of [createNatsQueue, remote, serve] as ((options: unknown) => unknown)[]) {
      const error = await Promise.resolve(options)
        .then(open)
        .catch((error: unknown) => error);
      expect(error).toBeInstanceOf(OptionError);
      expect(inspect(error, { showHidden: true, depth: 9 })).not.toContain('hunter2');
    }
  });
});

describe('a slow link', () => {
  /** A connection whose pings get no answer. */
  function watched() {
    vi.useFakeTimers();
    onTestFinished(() => void vi.useRealTimers());
    const socket = { bytesRead: 0 };
    const protocol = { connected: true, outBytes: 0, transport: { socket } };
    const flush = () => new Promise<void>(() => undefined);
    const leave = vi.fn();
    const nc = { protocol, info: { max_payload: 8e6 } as never, flush, getServer: () => 'far' };
    onTestFinished(watchServer(nc, leave));
    return { socket, protocol, leave, logged: warnings() };
  }

  it('is kept while bytes arrive, and left when they stop', async () => {
    const { socket, leave, logged } = watched();
    for (let second = 0; second < 60; second++, socket.bytesRead++) await pass(1_000);
    expect([leave.mock.calls, logged]).toEqual([[], []]);
    await pass(6_000);
    expect([leave.mock.calls.length, logged.length]).toEqual([1, 1]);
  });

  it('is given the time to upload one message, but no more', async () => {
    const { protocol, leave, logged } = watched();
    protocol.outBytes = 1e9;
    await pass(32_000);
    expect([leave.mock.calls, logged]).toEqual([[], []]);
    await pass(6_000);
    expect(leave).toHaveBeenCalledOnce();
  });

  it('is given messages in order, as the server confirms the earlier ones', async () => {
    const pings: (() => void)[] = [];
    const nc = { flush: () => new Promise<void>((resolve) => pings.push(resolve)) };
    const sent: number[] = [];
    const sends = [400_000, 900_000, 1, 2].map((size) => paced(nc as never, size, async () => sent.push(size)));
    expect(sent).toEqual([400_000]);
    pings[0]?.();
    await sends[1];
    expect(sent).toEqual([400_000, 900_000]);
    pings[1]?.();
    await Promise.all(sends);
    expect(sent).toEqual([400_000, 900_000, 1, 2]);
  });
});

describe('waiting', () => {
  it('warns once per outage that the server is not responding', async () => {
    vi.useFakeTimers();
    onTestFinished(() => void vi.useRealTimers());
    const logged = warnings();
    let flush = (): Promise<void> => Promise.resolve();
    const stop = watchServer({ getServer: () => 'nats-1:4222', flush: () => flush() });
    const frozen = () => new Promise<void>(() => undefined);
    const disconnected = () => Promise.reject(new Error('disconnected'));
    for (const [before, outage] of [frozen, disconnected].entries()) {
      flush = () => Promise.resolve();
      await pass(60_000);
      expect(logged).toHaveLength(before);
      flush = outage;
      await pass(5_000);
      expect(logged[before]?.[0]).toContain('waiting for the NATS server at nats-1:4222');
      await pass(60_000);
    }
    stop();
    expect([logged.length, vi.getTimerCount()]).toEqual([2, 0]);
  });
});
