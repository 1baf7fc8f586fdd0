import { createPool, type WorkerOf } from 'rearguard';
import type solver from './words.worker.ts';

const worker: WorkerOf<typeof solver> = new URL('./words.worker.ts', import.meta.url);
const pool = createPool(worker);

const count = await pool.run('three short words'); // count is a number
console.log(`${count} words`);

await pool.close();
