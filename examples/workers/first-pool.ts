import { createPool, type WorkerOf } from 'rearguard';
import type solver from './words.worker.ts';

const worker: WorkerOf<typeof solver> = new URL('./words.worker.ts', import.meta.url);
const pool = createPool(worker);

const [first, second] = await Promise.all([pool.run('one task'), pool.run('and another task')]);
console.log(`${first} words and ${second} words`);

await pool.close();
