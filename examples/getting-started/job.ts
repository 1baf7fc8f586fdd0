import { appendFile, writeFile } from 'node:fs/promises';
import { batch, drainOnSignals, mapAsync, type WorkerOf, workerPool } from 'rearguard';
import { report } from 'rearguard/report';
import { showProgress } from 'rearguard/terminal';
import { map } from 'rxjs';
import type solver from './primes.worker.ts';

const worker: WorkerOf<typeof solver> = new URL('./primes.worker.ts', import.meta.url);

function* limits() {
  for (let limit = 1; limit <= 25_000; limit++) yield limit;
}

await writeFile('primes.csv', 'limit,count\n');

const pool$ = workerPool({
  scheduler: limits,
  worker,
  onInterrupted: ({ done }) => console.log(`Interrupted after ${done} tasks`),
});
showProgress(pool$, { total: 25_000 });
drainOnSignals(pool$); // Ctrl-C finishes and saves the running tasks
report(pool$, 'report.html');

pool$
  .pipe(
    map(({ limit, count }) => `${limit},${count}\n`),
    batch({ count: 100 }),
    mapAsync((rows) => appendFile('primes.csv', rows.join(''))),
  )
  .subscribe({
    error(error) {
      console.error(error);
      process.exitCode = 1;
    },
    complete: () => console.log('Wrote primes.csv'),
  });
