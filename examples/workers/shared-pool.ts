import { createPool, sharedPool, type WorkerOf } from 'rearguard';
import type solver from './words.worker.ts';

const worker: WorkerOf<typeof solver> = new URL('./words.worker.ts', import.meta.url);

/** A development server runs this module again after each change, and gets the same pool. */
const words = () => sharedPool('words', () => createPool(worker, { size: 2 }));

const pool = words();
console.log(await pool.run('four words, one pool'), words() === pool);

await pool.close();
