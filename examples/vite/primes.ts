import { type WorkerOf, workerPool } from 'rearguard';
import { map, type Observable, scan } from 'rxjs';
import type solver from './primes.worker.ts';

const worker: WorkerOf<typeof solver> = () =>
  new Worker(new URL('./primes.worker.ts', import.meta.url), { type: 'module' });

const ranges = Array.from({ length: 1_000 }, (_, index) => index * 1_000);

export function countPrimes(): Observable<{ sum: number; progress: number }> {
  return workerPool({ scheduler: ranges, worker }).pipe(
    scan((sum, count) => sum + count, 0),
    map((sum, index) => ({ sum, progress: (index + 1) / ranges.length })),
  );
}
