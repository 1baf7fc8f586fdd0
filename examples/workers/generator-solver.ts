import { type WorkerOf, workerPool } from 'rearguard';
import type solver from './divisors.worker.ts';

const worker: WorkerOf<typeof solver> = new URL('./divisors.worker.ts', import.meta.url);

const pool$ = workerPool({ scheduler: [9], worker });
pool$.subscribe(({ number, divisor }) => console.log(`${divisor} divides ${number}`));
