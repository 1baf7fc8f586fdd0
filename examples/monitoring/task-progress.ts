import { createPool, type WorkerOf } from 'rearguard';
import type solver from './pages.worker.ts';

const worker: WorkerOf<typeof solver> = new URL('./pages.worker.ts', import.meta.url);
const pool = createPool(worker, { size: 1 });

console.log(await pool.run(4, { onProgress: (fraction: number) => console.log(`${fraction * 100}%`) }));

await pool.close();
