import { type WorkerOf, workerPool } from 'rearguard';
import { showProgress } from 'rearguard/terminal';
import type solver from './primes.worker.ts';

const worker: WorkerOf<typeof solver> = new URL('./primes.worker.ts', import.meta.url);

const limits = Array.from({ length: 200 }, (_, i) => 50_000 + i);
const pool$ = workerPool({ scheduler: limits, worker });

showProgress(pool$);
pool$.subscribe();
