import { expose } from 'comlink';
import { createPool, type WorkerOf } from 'rearguard';
import type solver from './call-main.worker.js';

const prices: Record<string, number> = { tea: 3, cake: 4, soup: 6 };
const api = { priceOf: (item: string) => prices[item] ?? 0 };
export type Api = typeof api;

const channel = new BroadcastChannel(`prices-${Math.random()}`);
expose(api, channel);

const worker: WorkerOf<typeof solver> = new URL('./call-main.worker.js', import.meta.url);
const pool = createPool(worker, { size: 3, timeout: 30_000, workerData: channel.name });
try {
  const orders = [['tea'], ['tea', 'cake'], ['soup', 'cake', 'tea']];
  console.log(await Promise.all(orders.map((order) => pool.run(order))));
} finally {
  // An open channel keeps the process alive, but running tasks still need it.
  await pool.close().finally(() => channel.close());
}
