import { createPool, type WorkerOf } from 'rearguard';
import type solver from './words.worker.ts';

const worker: WorkerOf<typeof solver> = new URL('./words.worker.ts', import.meta.url);
const pool = createPool(worker, { size: 2, maxQueue: 8 });

let words = 0;
const calls: Promise<unknown>[] = [];
for (const text of Array(1_000).fill('three more words')) {
  await pool.waitForCapacity();
  calls.push(pool.run(text).then((count) => (words += count)));
}

await Promise.all(calls);
console.log(`${words} words`);

await pool.close();
