import { createPool, type WorkerOf } from 'rearguard';
import { lastValueFrom, of, switchMap } from 'rxjs';
import type solver from './sleep.worker.ts';

const worker: WorkerOf<typeof solver> = new URL('./sleep.worker.ts', import.meta.url);
const pool = createPool(worker, { size: 1 });

// Aborting the signal cancels the task and rejects its promise.
const controller = new AbortController();
const result = pool.run(60_000, { signal: controller.signal });
controller.abort();
await result.catch((error) => console.log(error.name));

// When the second value arrives, switchMap unsubscribes from the first task, which cancels it.
const latest$ = of(60_000, 10).pipe(switchMap((ms) => pool.run$(ms)));
console.log(await lastValueFrom(latest$));

await pool.close();
