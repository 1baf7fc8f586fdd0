import { createPool, type WorkerOf } from 'rearguard';
import type solver from './dictionary.worker.ts';

const worker: WorkerOf<typeof solver> = new URL('./dictionary.worker.ts', import.meta.url);
const pool = createPool(worker, {
  size: 2,
  workerData: ['lantern', 'rearguard'],
});

console.log(await pool.run('rearguard'), await pool.run('vanguard'));
await pool.close();
