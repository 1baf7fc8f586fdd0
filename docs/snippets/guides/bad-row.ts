import { openPool } from 'rearguard';

const worker = new URL('./insert.worker.js', import.meta.url);
const pool = openPool<typeof import('./insert.worker.js')>(worker, { window: { size: 3 } });

const calls = ['ann', '', 'bob'].map((name) => pool.run({ table: 'users', name }));
for (const call of await Promise.allSettled(calls)) {
  console.log(call.status === 'fulfilled' ? call.value : call.reason.message);
}

await pool.close();
