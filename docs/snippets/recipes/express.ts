import type { AddressInfo } from 'node:net';
import express from 'express';
import { createPool, QueueFullError, TaskTimeoutError, type WorkerOf } from 'rearguard';
import type solver from './primes.worker.js';

const worker: WorkerOf<typeof solver> = new URL('./primes.worker.js', import.meta.url);

// Open one pool for the whole process, not one for each request.
const pool = createPool(worker, { maxQueue: 100 });

const app = express();

app.get('/primes/below/:limit', async (request, response) => {
  // Cancel the task when the client disconnects.
  const disconnected = new AbortController();
  response.on('close', () => disconnected.abort());

  try {
    const primes = await pool.run(Number(request.params.limit), {
      signal: disconnected.signal,
      timeout: 2_000,
    });
    return response.json({ primes });
  } catch (error) {
    if (disconnected.signal.aborted) return console.log('the client has disconnected');
    if (error instanceof QueueFullError)
      return response.status(503).set('retry-after', '1').json({ error: 'busy' });
    if (error instanceof TaskTimeoutError)
      return response.status(504).json({ error: 'that takes too long' });
    throw error;
  }
});

const server = app.listen(0, '127.0.0.1', () => {
  console.log(`listening on http://127.0.0.1:${(server.address() as AddressInfo).port}`);
});

process.once('SIGTERM', async () => {
  server.close();
  await pool.close();
});
