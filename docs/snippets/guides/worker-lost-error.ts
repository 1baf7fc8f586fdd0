import { openPool, WorkerLostError } from 'rearguard';

const pool = openPool(new URL('./poison.worker.js', import.meta.url), { size: 1 });

await pool.run('poison', { maxAttempts: 2 }).catch((error) => {
  if (error instanceof WorkerLostError) console.log(error.attempts, error.reason);
});
console.log(await pool.run('the pool goes on'));
await pool.close();
