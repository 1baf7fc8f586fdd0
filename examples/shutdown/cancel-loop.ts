import { createPool, type WorkerOf } from 'rearguard';
import type solver from './cancel-loop.worker.ts';

const worker: WorkerOf<typeof solver> = new URL('./cancel-loop.worker.ts', import.meta.url);
const pool = createPool(worker, { size: 1 });
await pool.waitUntilReady();

// This sum would never be finished, so cancel it after 100 ms.
await pool.run(Infinity, { signal: AbortSignal.timeout(100) }).catch((error) => console.log(error.name));

// The worker has left its loop, and is free for the next task.
console.log(await pool.run(100));

await pool.close();
