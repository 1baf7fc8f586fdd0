// Runs BullMQ on Redis: adds jobs in batches with `addBulk` and takes results from the event stream.
import { Queue, QueueEvents } from 'bullmq';
import { startRedis } from '../../test/support/redis-server.mjs';
import { startHost } from './host-process.mjs';

const HOST = new URL('./bullmq-host.mjs', import.meta.url);
const LOT = 500;
const CAPACITY = 2_000;

export const bullmq = {
  /** The fastest setting here. The function runs on the event loop. */
  tinySlots: 64,
  async open({ hosts, slots, ackWaitMs, ledger }) {
    const redis = await startRedis();
    const connection = { host: '127.0.0.1', port: redis.port, maxRetriesPerRequest: null };
    const queue = new Queue('bench', { connection, streams: { events: { maxLen: 10_000_000 } } });
    const events = new QueueEvents('bench', { connection });
    await events.waitUntilReady();
    const running = await Promise.all(
      Array.from({ length: hosts }, (_, host) =>
        startHost(HOST, { port: redis.port, queue: 'bench', slots, ackWaitMs, host, ledger }),
      ),
    );
    let run = 0;
    return {
      killHost: (host) => running[host].kill(),
      /** Delivers the result of every task once, with at most `CAPACITY` tasks in flight. */
      async solve(scheduler, onResult) {
        const tasks = scheduler();
        let next = tasks.next();
        const seen = new Set();
        run++;
        let given = 0;
        await new Promise((resolve, reject) => {
          let giving = false;
          const give = async () => {
            if (giving) return;
            giving = true;
            while (!next.done && given - seen.size <= CAPACITY - LOT) {
              const lot = [];
              for (; !next.done && lot.length < LOT; next = tasks.next()) lot.push(next.value);
              given += lot.length;
              await queue.addBulk(lot.map((data) => ({ name: 'task', data, opts: { jobId: `${run}-${data.n}` } })));
            }
            giving = false;
          };
          events.on('completed', ({ jobId, returnvalue }) => {
            if (seen.has(jobId)) return;
            seen.add(jobId);
            onResult(typeof returnvalue === 'string' ? JSON.parse(returnvalue) : returnvalue);
            if (next.done && seen.size === given) resolve();
            else give().catch(reject);
          });
          give().catch(reject);
        });
        events.removeAllListeners('completed');
      },
      async close() {
        await Promise.all(running.map((host) => host.kill()));
        await Promise.all([queue.close(), events.close()]);
        await redis.close();
      },
    };
  },
};
