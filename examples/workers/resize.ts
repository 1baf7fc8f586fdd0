import { createPool, type WorkerOf } from 'rearguard';
import { firstValueFrom } from 'rxjs';
import type solver from './sleep.worker.ts';

const worker: WorkerOf<typeof solver> = new URL('./sleep.worker.ts', import.meta.url);
const pool = createPool(worker, { size: 1 });

pool.resize(3);
await pool.waitUntilReady();
const { workers } = await firstValueFrom(pool.status$);
console.log(`${workers.length} workers`);

const calls = [10, 20, 30].map((ms) => pool.run(ms));
pool.resize(1);
pool.setRate({ limit: 100, interval: 1_000 });
console.log((await Promise.all(calls)).join(', '));

await pool.close();
