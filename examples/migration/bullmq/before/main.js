import { Queue, QueueEvents, Worker } from 'bullmq';

const connection = { url: process.env.REDIS_URL };
const queue = new Queue('fibonacci', { connection });
const events = new QueueEvents('fibonacci', { connection, lastEventId: '0' });
const worker = new Worker('fibonacci', new URL('./fibonacci.worker.js', import.meta.url), { connection });

const job = await queue.add('fibonacci', { n: 30 });
console.log(await job.waitUntilFinished(events));

await Promise.all([worker.close(), events.close(), queue.close()]);
