import fastify, { type FastifyInstance } from 'fastify';
import { createPool, QueueFullError, TaskTimeoutError, type WorkerOf } from 'rearguard';
import type solver from './primes.worker.js';

const worker: WorkerOf<typeof solver> = new URL('./primes.worker.js', import.meta.url);

/** Creates a server with its own pool. Closing the server closes the pool. */
async function build(): Promise<FastifyInstance> {
  const app = fastify();
  const pool = createPool(worker, { maxQueue: 100 });
  app.addHook('onClose', () => pool.close());

  const schema = {
    params: { type: 'object', properties: { limit: { type: 'integer', minimum: 0 } } },
  };
  app.get<{ Params: { limit: number } }>(
    '/primes/below/:limit',
    { schema },
    async (request, reply) => {
      const disconnected = new AbortController();
      reply.raw.on('close', () => disconnected.abort());

      try {
        const { limit } = request.params;
        return { primes: await pool.run(limit, { signal: disconnected.signal, timeout: 2_000 }) };
      } catch (error) {
        if (disconnected.signal.aborted) console.log('the client has disconnected');
        if (error instanceof QueueFullError)
          return reply.code(503).header('retry-after', '1').send({ error: 'busy' });
        if (error instanceof TaskTimeoutError)
          return reply.code(504).send({ error: 'that takes too long' });
        throw error;
      }
    },
  );
  return app;
}

const app = await build();
console.log(`listening on ${await app.listen({ port: 0, host: '127.0.0.1' })}`);
process.once('SIGTERM', () => app.close());
