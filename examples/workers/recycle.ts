import { createPool, solveWith, type WorkerOf } from 'rearguard';
import { firstValueFrom, of } from 'rxjs';
import type solver from './words.worker.ts';

const worker: WorkerOf<typeof solver> = new URL('./words.worker.ts', import.meta.url);
const pool = createPool(worker, {
  size: 1,
  recycle: { maxTasks: 1_000, maxHeapMb: 512 },
});

const served = new Set<number | undefined>();
while (served.size < 3) {
  await firstValueFrom(of('a few words').pipe(solveWith(pool, { onOutcome: ({ workerId }) => served.add(workerId) })));
}
const { failed, lostWorkers } = await firstValueFrom(pool.status$);
console.log(`${served.size} workers, one after the other: ${failed} tasks failed, ${lostWorkers} workers lost`);

await pool.close();
