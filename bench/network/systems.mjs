// `serve` runs in each machine's process. `connect` runs in the caller's, and returns a function that
// takes tasks and resolves when all are solved.
import { runConcurrently } from '../jobs/pools/run-concurrently.mjs';
import { name, natsAt, redisAt } from '../support/addresses.mjs';
import { importBuilt } from '../support/build.mjs';
import { callsOn, rollCall } from '../support/roll-call.mjs';
import solve from './sleep.worker.mjs';

const PENDING_JOBS_PER_SLOT = 8;

const ignore = () => undefined;

export const SYSTEMS = {
  rearguard: {
    async serve(port, { slots }) {
      const [{ createPool }, { serve }] = await Promise.all(['index', 'nats'].map(importBuilt));
      const pool = createPool(new URL('./sleep.worker.mjs', import.meta.url), { size: 1, concurrencyPerWorker: slots });
      await rollCall(1, callsOn(pool));
      await serve(pool, natsAt(port)).ready;
    },
    async connect(port) {
      const { createPool, pullFrom, solveWith } = await importBuilt('index');
      const { remote } = await importBuilt('nats');
      const pool = createPool(remote(natsAt(port)));
      return (tasks) => pullFrom(tasks).pipe(solveWith(pool)).forEach(ignore);
    },
  },

  bullmq: {
    async serve(port, { slots }) {
      const { Worker } = await import('bullmq');
      // The processor runs on the main thread, which is BullMQ's best case.
      await new Worker(name, (job) => solve(job.data), { ...redisAt(port), concurrency: slots }).waitUntilReady();
    },
    async connect(port, { machines, slots }) {
      const { Queue, QueueEvents } = await import('bullmq');
      // `waitUntilFinished` fails for a job that is already removed, so the latest jobs are kept.
      const queue = new Queue(name, { ...redisAt(port), defaultJobOptions: { removeOnComplete: 1_000 } });
      const events = new QueueEvents(name, redisAt(port));
      for (const emitter of [queue, events]) await emitter.setMaxListeners(0).waitUntilReady();
      const call = async (task) => (await queue.add(name, task)).waitUntilFinished(events);
      return (tasks) => runConcurrently(call, PENDING_JOBS_PER_SLOT * machines * slots, tasks, ignore);
    },
  },
};
