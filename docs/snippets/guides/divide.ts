import { createPool, type WorkerOf } from 'rearguard';

const worker: WorkerOf<typeof import('./divide.worker.js')> = new URL('./divide.worker.js', import.meta.url);
const pool = createPool(worker, { size: 1 });

await pool.outcomes([7, 8, 0, 9], { ordered: true }).forEach((outcome) => {
  if (outcome.status === 'cancelled') return;
  const what = outcome.status === 'done' ? outcome.value.join(', remainder ') : outcome.error.cause;
  console.log(`worker ${outcome.workerId}: 100 / ${outcome.task} = ${what}`);
});
await pool.close();
