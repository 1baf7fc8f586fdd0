import { openPool, type WorkerOf } from 'rearguard';

const worker: WorkerOf<typeof import('./insert.worker.js')> = new URL('./insert.worker.js', import.meta.url);
const pool = openPool(worker, { window: { size: 3 } });

const calls = ['ann', '', 'bob'].map((name) => pool.run({ table: 'users', name }));
for (const call of await Promise.allSettled(calls)) {
  console.log(call.status === 'fulfilled' ? call.value : call.reason.message);
}

await pool.close();
