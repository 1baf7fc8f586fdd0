import { createPool, WorkerLostError } from 'rearguard';

const pool = createPool(new URL('./poison.worker.ts', import.meta.url), { size: 1 });

await pool.run('poison', { maxCrashes: 2 }).catch((error) => {
  if (error instanceof WorkerLostError) console.log(error.attempts, error.reason);
});
console.log(await pool.run('the pool goes on'));
await pool.close();
