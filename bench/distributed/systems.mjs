// `consume` runs in the consumer's process, and returns a `run` for `rollCall`.
// `connect` runs in the caller, and its `solve` resolves when all tasks are done.
import { setTimeout as pause } from 'node:timers/promises';
import { count, lastValueFrom } from 'rxjs';
import { createPool, pullFrom, solveWith } from '../../dist/node/index.js';
import { createNatsQueue, remote, serve } from '../../dist/node/nats.js';
import { startNatsServer } from '../../test/support/nats/nats-server.mjs';
import { startRedis } from '../../test/support/redis-server.mjs';
import { name, natsAt, redisAt } from '../support/addresses.mjs';
import { callsOn } from '../support/roll-call.mjs';

const POLL_MS = 20;
const BULK_SIZE = 1_000;

async function startPool(size) {
  const pool = createPool(new URL('./echo.worker.mjs', import.meta.url), { size });
  await pool.waitUntilReady();
  return pool;
}

export const SYSTEMS = {
  remote: {
    startServer: startNatsServer,
    async consume(port, size) {
      const pool = await startPool(size);
      await serve(pool, natsAt(port)).ready;
      return callsOn(pool);
    },
    connect: (port, concurrencyPerWorker) => ({
      async solve(tasks) {
        const results = await lastValueFrom(
          pullFrom(tasks).pipe(solveWith(remote(natsAt(port)), { concurrencyPerWorker }), count()),
        );
        if (results !== tasks.length) throw new Error(`${tasks.length} tasks had ${results} results`);
      },
      close: () => undefined,
    }),
  },

  queue: {
    startServer: startNatsServer,
    async consume(port, size) {
      const pool = await startPool(size);
      const { scheduler, worker, onOutcome } = createNatsQueue(natsAt(port)).consume(pool);
      pullFrom(scheduler).pipe(solveWith(worker, { onOutcome })).subscribe();
      return callsOn(pool);
    },
    connect(port) {
      const queue = createNatsQueue(natsAt(port));
      return {
        async solve(tasks) {
          await queue.addAll(tasks);
          while (await queue.counts().then(({ waiting, active }) => waiting + active > 0)) await pause(POLL_MS);
          if ((await queue.counts()).dead > 0) throw new Error('tasks have failed');
        },
        close: () => queue.close(),
      };
    },
  },

  bullmq: {
    startServer: startRedis,
    async consume(port, size) {
      const { Worker } = await import('bullmq');
      const options = { ...redisAt(port), concurrency: size, useWorkerThreads: true };
      const worker = new Worker(name, new URL('./bullmq.worker.mjs', import.meta.url), options);
      await worker.waitUntilReady();
      // Only the queue leads to the threads. BullMQ runs with one consumer, so this one gets all jobs.
      return async (tasks, take) => {
        const caller = await SYSTEMS.bullmq.connect(port);
        const onCompleted = (_job, result) => take(result);
        worker.on('completed', onCompleted);
        await caller.solve(tasks);
        await caller.close();
        worker.off('completed', onCompleted);
      };
    },
    async connect(port) {
      const { Queue } = await import('bullmq');
      const queue = new Queue(name, { ...redisAt(port), defaultJobOptions: { removeOnComplete: true } });
      return {
        async solve(tasks) {
          for (let at = 0; at < tasks.length; at += BULK_SIZE)
            await queue.addBulk(tasks.slice(at, at + BULK_SIZE).map((task) => ({ name, data: { task } })));
          while ((await queue.getJobCountByTypes('waiting', 'active')) > 0) await pause(POLL_MS);
          if ((await queue.getFailedCount()) > 0) throw new Error('jobs have failed');
        },
        close: () => queue.close(),
      };
    },
  },
};
