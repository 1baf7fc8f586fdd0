import { createPool, type WorkerOf } from 'rearguard';

const worker: WorkerOf<typeof import('./hash.worker.ts')> = new URL('./hash.worker.ts', import.meta.url);
const pool = createPool(worker);

const { sha256 } = await pool.run('package.json');
console.log(sha256);

await pool.close();
