import { createPool, type WorkerOf } from 'rearguard';
import type solver from './words.worker.ts';

const worker: WorkerOf<typeof solver> = new URL('./words.worker.ts', import.meta.url);
const pool = createPool(worker, { size: 2 });
console.log(await pool.run('the old code'));

// Deploy a new version of the worker file, then:
await pool.recycleWorkers();
console.log(await pool.run('and the new code'));

await pool.close();
