import { once } from 'node:events';
import { type AddressInfo, createConnection, createServer } from 'node:net';
import { pipeline } from 'node:stream';
import { expect, onTestFinished, test } from 'vitest';
import { dial } from '../../../../src/addons/nats/connect.js';
import { natsServer } from '../../../support/nats/server.js';

const server = natsServer();

test('a connection drops an unresponsive server, although its socket is full', async () => {
  const nc = await dial({ servers: server().url, pingInterval: 200 }, 'test', new AbortController().signal);
  onTestFinished(() => nc.close());
  const events = nc.status();

  server().child?.kill('SIGSTOP');
  for (let n = 0; n < 32; n++) nc.publish('nobody', new Uint8Array(1_000_000));

  const seen: string[] = [];
  for await (const { type } of events) {
    if (type !== 'ping') seen.push(type);
    if (type === 'disconnect') break;
  }
  server().child?.kill('SIGCONT');
  expect(seen).toEqual(['staleConnection', 'disconnect']);
});

test('attempts to connect and to reconnect that time out leave no socket open', async () => {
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
