import { createPool, type WorkerOf } from 'rearguard';

const worker: WorkerOf<typeof import('./square.worker.ts')> = new URL('./square.worker.ts', import.meta.url);
const pool = createPool(worker);

console.log(await pool.run(2), await pool.run(3));
await pool.close();
