import { availableParallelism, totalmem } from 'node:os';
import { createPool } from 'rearguard';

// Measure these peaks in your own program. They are a budget, and do not limit what a worker uses.
const MAIN_MIB = 200;
const WORKER_MIB = 300;

const limitMib = Math.min(process.constrainedMemory() || Infinity, totalmem()) / 2 ** 20;
const fitting = Math.floor((limitMib - MAIN_MIB) / WORKER_MIB);
const size = Math.max(1, Math.min(fitting, availableParallelism()));

const pool = createPool(new URL('./primes.worker.ts', import.meta.url), { size });
console.log(`${await pool.run(100)} primes, pool size ${size}`);
await pool.close();
