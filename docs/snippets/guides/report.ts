import { type WorkerOf, workerPool } from 'rearguard';
import { report, trace } from 'rearguard/report';

const worker: WorkerOf<typeof import('./divisors.worker.js')> = new URL('./divisors.worker.js', import.meta.url);
const results$ = workerPool({
  scheduler: Array.from({ length: 200 }, (_, i) => 1_000_000 + i),
  worker,
});
report(results$, 'run.html');
trace(results$, 'run.json');

await results$.forEach(() => {});
