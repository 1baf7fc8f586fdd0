import { createPool, type WorkerOf } from 'rearguard';
import type solver from './stateful.worker.ts';

const worker: WorkerOf<typeof solver> = new URL('./stateful.worker.ts', import.meta.url);
const pool = createPool(worker, { size: 1 });

// Cancel a long task as soon as it has begun.
const controller = new AbortController();
const options = { signal: controller.signal, onProgress: () => controller.abort() };
await pool.run('word '.repeat(1_000_000), options).catch((error) => console.log(error.name));

console.log(await pool.run('two words'));
await pool.close();
