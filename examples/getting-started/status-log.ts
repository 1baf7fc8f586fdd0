import { type WorkerOf, workerPool } from 'rearguard';
import { throttleTime } from 'rxjs';
import type solver from './primes.worker.ts';

const worker: WorkerOf<typeof solver> = new URL('./primes.worker.ts', import.meta.url);

const limits = Array.from({ length: 200 }, (_, i) => 50_000 + i);
const pool$ = workerPool({ scheduler: limits, worker });

pool$.status$.pipe(throttleTime(1_000)).subscribe((status) => console.log(String(status)));
pool$.subscribe({ complete: () => console.log(`${pool$.status.done} tasks done`) });
