import { createPool, type WorkerOf } from 'rearguard';
import type solver from './poison.worker.js';

const worker: WorkerOf<typeof solver> = new URL('./poison.worker.js', import.meta.url);
const pool = createPool(worker);

const tasks = ['one task', 'poison', 'another task'];
const outcomes = await Promise.allSettled(tasks.map((task) => pool.run(task)));

for (const outcome of outcomes) {
  console.log(outcome.status === 'fulfilled' ? outcome.value : `failed: ${outcome.reason.name}`);
}

await pool.close();
