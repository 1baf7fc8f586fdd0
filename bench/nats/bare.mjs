// The NATS client without a pool: a work queue of tasks and a stream of results, both in files, one message for each.
import { jetstream, jetstreamManager } from '@nats-io/jetstream';
import { connect } from '@nats-io/transport-node';
import { openSite } from './site.mjs';

const UNDER_WAY = 64;
/** The server cuts off a client for which 64 MB wait. */
const AHEAD_BYTES = 32e6;
const timeout = 60_000;

export const bare = (delayMs) => ({
  async open({ hosts, bytes = 1 }) {
    const site = await openSite(delayMs, 'max_payload: 8MB');
    const nc = await connect({ servers: site.url });
    const js = jetstream(nc, { timeout });
    const { streams, consumers } = await jetstreamManager(nc);
    await streams.add({ name: 'tasks', retention: 'workqueue' });
    await streams.add({ name: 'results' });
    await consumers.add('tasks', { durable_name: 'reader', ack_policy: 'explicit' });
    const ahead = Math.min(UNDER_WAY, Math.floor(AHEAD_BYTES / bytes));
    await Promise.all(Array.from({ length: hosts }, () => site.start('bare-host.mjs', { ahead, timeout })));
    return {
      async solve(scheduler, onResult) {
        const waiting = [];
        const consumer = await js.consumers.get('results');
        const results = await consumer.consume({ max_messages: ahead, callback: ({ data }) => waiting.shift()(data) });
        const tasks = scheduler();
        const oneByOne = async () => {
          for (const task of tasks) {
            const result = new Promise((resolve) => waiting.push(resolve));
            await js.publish('tasks', task);
            onResult(await result);
          }
        };
        await Promise.all(Array.from({ length: UNDER_WAY }, oneByOne));
        await results.close();
        await streams.purge('results');
      },
      request: () => async (task) => (await nc.request('request', JSON.stringify(task), { timeout })).json(),
      twoPublishes: () => async (task) => {
        await js.publish('results', JSON.stringify(task));
        await js.publish('results', JSON.stringify(task));
      },
      async close() {
        await nc.close();
        await site.close();
      },
    };
  },
});
