// The durable queue. Each load fills a queue first, and then lets consumers in processes of their own empty it.
import { jetstreamManager } from '@nats-io/jetstream';
import { connect } from '@nats-io/transport-node';
import { openNatsQueue } from '../../../dist/node/nats.js';
import { startRedis } from '../../../test/support/redis-server.mjs';
import { startHost } from '../host-process.mjs';
import { openSite } from '../site.mjs';

const CONSUMER = new URL('./consumer.mjs', import.meta.url);
const SLEEP = { ms: 1_000, slots: 250, rounds: 10 };

const tasksOf = (length, ms) => Array.from({ length }, (_, n) => ({ n, ms }));

async function filledNats(engine, tasks, delayMs) {
  const site = await openSite(delayMs);
  const queue = openNatsQueue({ connection: site.url, name: 'bench' });
  await queue.addAll(tasks);
  await queue.close();
  if (engine === 'bare') {
    const nc = await connect({ servers: site.url });
    const { consumers } = await jetstreamManager(nc);
    await consumers.add('RG_bench_TASKS', { durable_name: 'bare', ack_policy: 'explicit' });
    await nc.close();
  }
  return site;
}

async function filledRedis(tasks) {
  const { Queue } = await import('bullmq');
  const redis = await startRedis();
  const queue = new Queue('bench', { connection: { host: '127.0.0.1', port: redis.port } });
  for (let at = 0; at < tasks.length; at += 500)
    await queue.addBulk(tasks.slice(at, at + 500).map((data) => ({ name: 'task', data })));
  await queue.close();
  return redis;
}

/** Returns the reports of all consumers in the order of their arrival, each with the sum of the results so far. */
async function consume(engine, tasks, { delayMs }, processes, settings) {
  const site = await (engine === 'bullmq' ? filledRedis(tasks) : filledNats(engine, tasks, delayMs));
  const reports = [];
  let consumers = [];
  try {
    await new Promise((resolve, reject) => {
      const onReport = (report) => {
        if (report === 'ready') return;
        reports.push({ ...report, at: performance.now(), done: (reports.at(-1)?.done ?? 0) + report.count });
        if (reports.at(-1).done >= tasks.length) resolve();
      };
      const start = () => startHost(CONSUMER, { engine, url: site.url, port: site.port, ...settings }, onReport);
      Promise.all(Array.from({ length: processes }, start)).then((started) => {
        consumers = started;
        onReport({ count: 0 });
        for (const consumer of consumers) consumer.send('go');
      }, reject);
    });
  } finally {
    await Promise.all(consumers.map((consumer) => consumer.kill()));
    await site.close();
  }
  return reports;
}

/** Empty tasks per second of one consumer, and its processor time for each. The first third warms up. */
export async function tinyFromQueue({ name }, settings) {
  const tasks = tasksOf(settings.forMs * (name === 'bullmq' ? 15 : 100), 0);
  const reports = await consume(name, tasks, settings, 1, { size: 2 });
  const [from, to] = [reports.find(({ done }) => done >= tasks.length / 3), reports.at(-1)];
  const count = to.done - from.done;
  return { rate: (1000 * count) / (to.at - from.at), cpu: (to.cpu - from.cpu) / count };
}

/** How many times the tasks of one consumer eight do, from their start to the last result. */
export async function eightConsumers({ name }, settings) {
  const rateOf = async (processes) => {
    const tasks = tasksOf(processes * SLEEP.slots * SLEEP.rounds, SLEEP.ms);
    const reports = await consume(name, tasks, settings, processes, { size: 1, concurrency: SLEEP.slots });
    return tasks.length / (reports.at(-1).at - reports[0].at);
  };
  return (await rateOf(8)) / (await rateOf(1));
}
