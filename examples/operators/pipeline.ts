// Runs the CPU-bound step of an RxJS pipeline in workers: finds the prime numbers after one trillion.
//   node build/examples/operators/pipeline.js
import { solveWith, type WorkerOf } from 'rearguard';
import { filter, lastValueFrom, map, range, toArray } from 'rxjs';
import type solver from './factor.worker.js';

const TRILLION = 10n ** 12n;

const worker: WorkerOf<typeof solver> = new URL('./factor.worker.js', import.meta.url);
const primes = await lastValueFrom(
  range(1, 300).pipe(
    map((distance) => TRILLION + BigInt(distance)),
    solveWith(worker),
    filter(({ primes }) => primes.length === 1),
    map(({ of }) => of),
    toArray(),
  ),
);

// Results arrive as tasks finish, so sort them here.
primes.sort((a, b) => (a < b ? -1 : 1));
console.log(`${primes.length} primes among the 300 numbers after one trillion:`);
for (const prime of primes) console.log(`  ${prime.toLocaleString('en')}`);
