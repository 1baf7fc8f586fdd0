import fastify from 'fastify';
import { createPool, QueueFullError, TaskTimeoutError, type WorkerOf } from 'rearguard';
import type solver from './primes.worker.ts';

const worker: WorkerOf<typeof solver> = new URL('./primes.worker.ts', import.meta.url);
const pool = createPool(worker, { maxQueue: 100, timeout: 2_000 });
await pool.waitUntilReady();

// By default, Fastify converts values to fit the schema, so it would take null for 0.
const app = fastify({ ajv: { customOptions: { coerceTypes: false } } });

// Fastify runs this hook after the last connection has ended.
app.addHook('onClose', () => pool.close());

// A keep-alive connection would delay the shutdown.
app.addHook('onSend', async (_request, reply) => {
  if (!app.server.listening) reply.header('connection', 'close');
});

const schema = {
  body: { type: 'object', required: ['below'], properties: { below: { type: 'integer' } } },
};

app.post<{ Body: { below: number } }>('/primes', { schema }, async (request, reply) => {
  // Cancel the task if the client disconnects.
  const controller = new AbortController();
  reply.raw.on('close', () => controller.abort());

  try {
    return { primes: await pool.run(request.body.below, { signal: controller.signal }) };
  } catch (error) {
    if (controller.signal.aborted) console.log('client disconnected');
    if (error instanceof QueueFullError)
      return reply.code(503).header('retry-after', '1').send({ error: 'server busy' });
    if (error instanceof TaskTimeoutError) return reply.code(504).send({ error: 'timed out' });
    throw error;
  }
});

async function shutDown(): Promise<void> {
  console.log('shutting down');
  setTimeout(() => app.server.closeAllConnections(), 20_000).unref();
  await app.close();
}

process.once('SIGINT', shutDown);
process.once('SIGTERM', shutDown);

const { PORT = '3000' } = process.env;
console.log(`listening on ${await app.listen({ port: Number(PORT), host: '127.0.0.1' })}`);
