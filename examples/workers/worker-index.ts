import { createPool, type WorkerOf } from 'rearguard';
import type solver from './worker-index.worker.ts';

const worker: WorkerOf<typeof solver> = new URL('./worker-index.worker.ts', import.meta.url);
const pool = createPool(worker, { size: 2, workerData: ['gpu:0', 'gpu:1'] });
await pool.waitUntilReady();

const results = await Promise.all([pool.run('photo'), pool.run('photo')]);
console.log(results.sort().join('\n'));
await pool.close();
