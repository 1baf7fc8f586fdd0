import { type WorkerOf, workerPool } from 'rearguard';
import { report } from 'rearguard/report';
import type solver from './divisors.worker.ts';

const worker: WorkerOf<typeof solver> = new URL('./divisors.worker.ts', import.meta.url);
const results$ = workerPool({
  scheduler: Array.from({ length: 200 }, (_, i) => 10_000 + i),
  worker,
});
report(results$, 'run.html');

await results$.forEach(() => {});
