import { createPool, type WorkerOf } from 'rearguard';
import type solver from './sleep.worker.js';

const worker: WorkerOf<typeof solver> = new URL('./sleep.worker.js', import.meta.url);
const pool = createPool(worker, { size: 1 });

await pool.run(60_000, { timeout: 100 }).catch((error) => console.log(error.name));
console.log(await pool.run(10));
await pool.close();
