import { createPool, type WorkerOf } from 'rearguard';
import type solver from './primes.worker.ts';

const worker: WorkerOf<typeof solver> = new URL('./primes.worker.ts', import.meta.url);
const pool = createPool(worker);

const { count } = await pool.run(1_000);
console.log(`${count} primes`);

await pool.close();
