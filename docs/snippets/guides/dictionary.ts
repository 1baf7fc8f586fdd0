import { openPool, type WorkerOf } from 'rearguard';

const worker: WorkerOf<typeof import('./dictionary.worker.js')> = new URL('./dictionary.worker.js', import.meta.url);
const pool = openPool(worker, {
  size: 2,
  setupData: ['lantern', 'rearguard'],
});

console.log(await pool.run('rearguard'), await pool.run('vanguard'));
await pool.close();
