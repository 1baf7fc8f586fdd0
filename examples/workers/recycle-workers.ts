import { createPool, type WorkerOf } from 'rearguard';
import type solver from './words.worker.js';

const worker: WorkerOf<typeof solver> = new URL('./words.worker.js', import.meta.url);
const pool = createPool(worker, { size: 2 });
console.log(await pool.run('the old code'));

// Deploy a new version of the worker file, then:
await pool.recycleWorkers();
console.log(await pool.run('and the new code'));

await pool.close();
