import { createPool, WorkerLostError, type WorkerOf } from 'rearguard';
import type solver from './fragile.worker.ts';

const worker: WorkerOf<typeof solver> = new URL('./fragile.worker.ts', import.meta.url);
const pool = createPool(worker, { size: 2, isolation: 'process' });

console.log(await pool.run('a picture'));

try {
  await pool.run('a broken picture');
} catch (error) {
  if (!(error instanceof WorkerLostError)) throw error;
  console.log(`${error.task}: the worker ${error.reason}`);
}

console.log(await pool.run('another picture'));
await pool.close();
