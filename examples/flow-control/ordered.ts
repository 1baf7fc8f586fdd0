import { type WorkerOf, workerPool } from 'rearguard';
import { lastValueFrom, toArray } from 'rxjs';
import type solver from './sleep.worker.ts';

const worker: WorkerOf<typeof solver> = new URL('./sleep.worker.ts', import.meta.url);
const slept$ = workerPool({
  scheduler: [60, 5, 20],
  worker,
  size: 3,
  ordered: true,
});

console.log(await lastValueFrom(slept$.pipe(toArray())));
