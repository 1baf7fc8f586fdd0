import { createPool, type WorkerOf } from 'rearguard';
import type solver from './words.worker.ts';

const worker: WorkerOf<typeof solver> = new URL('./words.worker.ts', import.meta.url);
const pool = createPool(worker);

console.log(await pool.run('to be or not to be'));
await pool.close();
