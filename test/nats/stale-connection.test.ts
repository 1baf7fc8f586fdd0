import { expect, onTestFinished, test } from 'vitest';
import { dial } from '../../src/addons/nats/connect.js';
import { natsServer } from '../support/nats/server.js';

const server = natsServer();

test('a connection leaves a silent server, although its socket is full', async () => {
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
