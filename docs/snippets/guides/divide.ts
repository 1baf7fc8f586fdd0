import { openPool } from 'rearguard';

const worker = new URL('./divide.worker.js', import.meta.url);
const pool = openPool<typeof import('./divide.worker.js')>(worker, { size: 1 });

await pool.outcomes([7, 8, 0, 9], { ordered: true }).forEach((outcome) => {
  if (outcome.status === 'cancelled') return;
  const what = outcome.status === 'done' ? outcome.value.join(', remainder ') : outcome.error.cause;
  console.log(`worker ${outcome.workerId}: 100 / ${outcome.task} = ${what}`);
});
await pool.close();
