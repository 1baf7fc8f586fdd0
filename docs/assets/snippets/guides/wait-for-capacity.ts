import { createPool, type WorkerOf } from 'rearguard';
import type solver from './words.worker.js';

const worker: WorkerOf<typeof solver> = new URL('./words.worker.js', import.meta.url);
const pool = createPool(worker, { size: 2, maxQueue: 8 });

let words = 0;
for (const text of Array(1_000).fill('three more words')) {
  await pool.waitForCapacity();
  void pool.run(text).then((count) => (words += count));
}

await pool.onIdle();
console.log(`${words} words`);

await pool.close();
