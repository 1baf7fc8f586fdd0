import { createPool, type WorkerOf } from 'rearguard';
import { of, switchMap } from 'rxjs';
import type solver from './primes.worker.ts';

const worker: WorkerOf<typeof solver> = new URL('./primes.worker.ts', import.meta.url);
const pool = createPool(worker);

const typed$ = of(1, 10, 100); // stands in for an input field
const latest$ = typed$.pipe(switchMap((limit) => pool.run$(limit)));

latest$.subscribe(({ count }) => console.log(`${count} primes`)); // only "25 primes"

// The last call has already been made, and `close` lets it finish.
await pool.close();
