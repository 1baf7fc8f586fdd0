// A consumer of the queue. Each engine returns what starts it.
import { once } from 'node:events';
import { Worker } from 'node:worker_threads';

const { engine, url, port, size, concurrency } = JSON.parse(process.argv[2]);
const REPORT_MS = 20;
/** A sandbox of BullMQ runs one job at a time, and waits for Redis between two. So it gets more than the others. */
const SANDBOXES = 8;
const SOLVER = new URL('./solve.worker.mjs', import.meta.url);

let count = 0;
const done = () => void count++;

const ENGINES = {
  async rearguard() {
    const [{ openPool }, { openNatsQueue }] = await Promise.all([
      import('../../../dist/node/index.js'),
      import('../../../dist/node/nats.js'),
    ]);
    const pool = openPool(SOLVER, { size, concurrency });
    const queue = openNatsQueue({ connection: url, name: 'bench' });
    await Promise.all([pool.ready, queue.counts()]);
    const { scheduler, ...hooks } = queue.consume();
    return () => pool.solve(scheduler, hooks).subscribe(done);
  },
  async bare() {
    const [{ connect }, { jetstream }] = await Promise.all([
      import('@nats-io/transport-node'),
      import('@nats-io/jetstream'),
    ]);
    const consumer = await jetstream(await connect({ servers: url })).consumers.get('RG_bench_TASKS', 'bare');
    const held = new Map();
    const threads = Array.from({ length: size }, () =>
      new Worker(new URL('./bare.worker.mjs', import.meta.url)).on('message', (n) => {
        held.get(n)?.ack();
        if (held.delete(n)) done();
      }),
    );
    const callback = (message) => {
      const task = message.json();
      held.set(task.n, message);
      threads[task.n % size].postMessage(task);
    };
    return () => consumer.consume({ callback });
  },
  async bullmq() {
    const bullmq = await import('bullmq');
    const connection = { host: '127.0.0.1', port, maxRetriesPerRequest: null };
    const options = { connection, concurrency: SANDBOXES, useWorkerThreads: true, autorun: false };
    const worker = new bullmq.Worker('bench', new URL('./bullmq.worker.mjs', import.meta.url), options);
    return () => worker.on('completed', done).run();
  },
};

const start = await ENGINES[engine]();
process.send('ready');
await once(process, 'message');
start();
setInterval(() => {
  const { user, system } = process.cpuUsage();
  if (count > 0) process.send({ count, cpu: user + system });
  count = 0;
}, REPORT_MS);
