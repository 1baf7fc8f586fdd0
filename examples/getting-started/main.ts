import { pullFrom, type WorkerOf, workerPool } from 'rearguard';
import { map } from 'rxjs';
import type solver from './primes.worker.ts';

const worker: WorkerOf<typeof solver> = new URL('./primes.worker.ts', import.meta.url);

const scheduler = pullFrom([4, 5, 6]).pipe(map((exponent) => 10 ** exponent));
const pool$ = workerPool({ scheduler, worker, ordered: true });

pool$.subscribe(({ limit, count }) => console.log(`${count} primes below ${limit}`));
