import { workerPool } from 'rearguard';
import { report, trace } from 'rearguard/report';

const results$ = workerPool<typeof import('./divisors.worker.js')>({
  scheduler: Array.from({ length: 200 }, (_, i) => 1_000_000 + i),
  worker: new URL('./divisors.worker.js', import.meta.url),
});
report(results$, 'run.html');
trace(results$, 'run.json');

await results$.forEach(() => {});
