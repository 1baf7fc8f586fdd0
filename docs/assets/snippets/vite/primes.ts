import { type WorkerOf, workerPool } from 'rearguard';
import { type Observable, reduce } from 'rxjs';
import type solver from './primes.worker.js';

const worker: WorkerOf<typeof solver> = () =>
  new Worker(new URL('./primes.worker.ts', import.meta.url), { type: 'module' });

function* thousands() {
  for (let from = 0; from < 1_000_000; from += 1_000) yield from;
}

export function countPrimes(): Observable<number> {
  return workerPool({ scheduler: thousands, worker }).pipe(reduce((sum, count) => sum + count, 0));
}
