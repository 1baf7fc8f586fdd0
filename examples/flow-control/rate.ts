import { subscribe } from 'node:diagnostics_channel';
import { createPool, pullFrom, solveWith, type WorkerOf } from 'rearguard';
import { lastValueFrom } from 'rxjs';
import type solver from './sleep.worker.ts';

const worker: WorkerOf<typeof solver> = new URL('./sleep.worker.ts', import.meta.url);
const pool = createPool(worker, {
  size: 4,
  rate: { limit: 2, interval: 100 },
});

const startTimes: number[] = [];
subscribe('rearguard:task:start', () => startTimes.push(performance.now()));
await lastValueFrom(pullFrom([1, 1, 1, 1, 1]).pipe(solveWith(pool)));

startTimes.slice(2).forEach((ms, i) => {
  console.log(`task ${i + 3} began 100 ms or more after task ${i + 1}: ${ms - (startTimes[i] ?? 0) >= 99.999}`);
});

await pool.close();
