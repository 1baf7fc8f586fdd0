import { createPool, type WorkerOf } from 'rearguard';
import type solver from '../primes.worker.ts';

const worker: WorkerOf<typeof solver> = new URL('../primes.worker.ts', import.meta.url);
const pool = createPool(worker);

// If this task fails, the process exits before it is ready.
await pool.run(10, { timeout: 5_000 });

// A service would now listen, and pass its jobs to `solveWith(pool)`.
console.log('ready');
await pool.close();
