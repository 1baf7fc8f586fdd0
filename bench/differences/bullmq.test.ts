import { Queue, QueueEvents, Worker } from 'bullmq';
import { expect, onTestFinished, test } from 'vitest';
import { startRedis } from '../../scripts/redis-server.mjs';

test('a Map arrives empty with BullMQ', async () => {
  const data = { ages: new Map([['Ada', 36]]) };
  const redis = await startRedis();
  onTestFinished(() => redis.close());
  const connection = { url: `redis://127.0.0.1:${redis.port}` };
  const queue = new Queue('ages', { connection });
  // From the first event on, or the job could finish before BullMQ listens.
  const events = new QueueEvents('ages', { connection, lastEventId: '0' });
  const worker = new Worker('ages', async (job) => job.data, { connection });
  onTestFinished(async () => {
    await Promise.all([worker.close(), events.close(), queue.close()]);
  });
  const job = await queue.add('ages', data);
  expect(await job.waitUntilFinished(events)).toEqual({ ages: {} });
});
