import { createPool, type WorkerOf } from 'rearguard';
import type solver from './hash.worker.ts';

const worker: WorkerOf<typeof solver> = new URL('./hash.worker.ts', import.meta.url);
const pool = createPool(worker);

const { sha256 } = await pool.run('package.json');
console.log(sha256);

await pool.close();
