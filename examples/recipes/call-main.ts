import { expose } from 'comlink';
import { createPool, type WorkerOf } from 'rearguard';
import type solver from './call-main.worker.ts';

const prices: Record<string, number> = { tea: 3, cake: 4, soup: 6 };
const api = { priceOf: (item: string) => prices[item] ?? 0 };
export type Api = typeof api;

// The channel reaches threads, but not workers with `isolation: 'process'`. Its name is random,
// because other tabs of a site would answer too. Every message is copied to every worker.
const channel = new BroadcastChannel(`prices-${Math.random()}`);
expose(api, channel);

const worker: WorkerOf<typeof solver> = new URL('./call-main.worker.ts', import.meta.url);
// A call that nobody answers waits for ever, so keep the timeout. A crash repeats a task's calls.
const pool = createPool(worker, { size: 3, timeout: 30_000, workerData: channel.name });
try {
  const orders = [['tea'], ['tea', 'cake'], ['soup', 'cake', 'tea']];
  console.log(await Promise.all(orders.map((order) => pool.run(order))));
} finally {
  // An open channel keeps the process alive, but running tasks still need it.
  await pool.close().finally(() => channel.close());
}
