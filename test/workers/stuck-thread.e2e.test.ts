import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { createPool } from 'rearguard';
import { expect, it } from 'vitest';
import { fixture } from '../support/pools.js';
import { waitUntil } from '../support/wait-for.js';
import { warnings } from '../support/warnings.js';

it('a terminated thread in a synchronous call gets one warning, which names that cause and its remedy', async () => {
  const warned = warnings();
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const pool = createPool(fixture('environment/runs-program.worker.mjs'), { size: 1, gracePeriod: 0 });
  const controller = new AbortController();
  // The call returns when the test closes the connection.
  const connect = `net.connect(${(server.address() as AddressInfo).port}, '127.0.0.1').resume()`;
  const blocked = pool.run(connect, { signal: controller.signal }).catch(() => undefined);
  const [socket] = await once(server, 'connection');
  controller.abort();
  await blocked;
  await pool.close();
  await waitUntil(() => warned.length > 0);
  socket.end();
  server.close();
  expect(warned).toEqual([
    [
      expect.stringMatching(/execSync.*isolation: 'process'/),
      { type: 'RearguardWarning', code: 'REARGUARD_WORKER_WONT_STOP' },
    ],
  ]);
});
