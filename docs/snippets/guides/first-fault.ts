import { createPool, type WorkerOf } from 'rearguard';

const worker: WorkerOf<typeof import('./poison.worker.js')> = new URL('./poison.worker.js', import.meta.url);
const pool = createPool(worker);

const tasks = ['one task', 'poison', 'another task'];
const outcomes = await Promise.allSettled(tasks.map((task) => pool.run(task)));

for (const outcome of outcomes) {
  console.log(outcome.status === 'fulfilled' ? outcome.value : `failed: ${outcome.reason.name}`);
}

await pool.close();
