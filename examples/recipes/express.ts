import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import express from 'express';
import { createPool, QueueFullError, TaskTimeoutError, type WorkerOf } from 'rearguard';
import type solver from './primes.worker.ts';

const worker: WorkerOf<typeof solver> = new URL('./primes.worker.ts', import.meta.url);
const pool = createPool(worker, { maxQueue: 100, timeout: 2_000 });
await pool.waitUntilReady();

const app = express();

app.post('/primes', express.json(), async (request, response) => {
  const below = request.body?.below;
  if (!Number.isInteger(below)) return reply(response, 400, { error: 'below must be an integer' });

  // Cancel the task if the client disconnects.
  const controller = new AbortController();
  response.on('close', () => controller.abort());

  try {
    const primes = await pool.run(below, { signal: controller.signal });
    reply(response, 200, { primes });
  } catch (error) {
    if (controller.signal.aborted) {
      console.log('client disconnected');
    } else if (error instanceof QueueFullError) {
      reply(response.set('retry-after', '1'), 503, { error: 'server busy' });
    } else if (error instanceof TaskTimeoutError) {
      reply(response, 504, { error: 'timed out' });
    } else {
      throw error;
    }
  }
});

function reply(response: express.Response, status: number, body: object): void {
  // A keep-alive connection would delay the shutdown.
  if (!server.listening) response.set('connection', 'close');
  response.status(status).json(body);
}

const { PORT = '3000' } = process.env;
const server = app.listen(Number(PORT), '127.0.0.1');
await once(server, 'listening');

function shutDown(): void {
  // Open requests still need the pool, so close it only after the last connection has ended.
  server.close(() => pool.close());
  setTimeout(() => server.closeAllConnections(), 20_000).unref();
  console.log('shutting down');
}

process.once('SIGINT', shutDown);
process.once('SIGTERM', shutDown);

console.log(`listening on http://127.0.0.1:${(server.address() as AddressInfo).port}`);
