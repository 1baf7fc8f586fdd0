import { createPool, type WorkerOf } from 'rearguard';
import { firstValueFrom } from 'rxjs';
import type solver from './sleep.worker.ts';

const worker: WorkerOf<typeof solver> = new URL('./sleep.worker.ts', import.meta.url);
const pool = createPool(worker, {
  size: 1,
});
console.log(await pool.run(10));

const running = pool.run(20);
const waiting = pool.run(1);
pool.pause();

console.log(await running);
const { paused, queued, inFlight } = await firstValueFrom(pool.status$);
console.log({ paused, queued, inFlight });

pool.resume();
console.log(await waiting);

await pool.close();
