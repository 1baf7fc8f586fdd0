import { createPool, pullFrom, solveWith, type WorkerOf } from 'rearguard';
import { lastValueFrom, takeWhile } from 'rxjs';
import type solver from './sleep.worker.js';

const worker: WorkerOf<typeof solver> = new URL('./sleep.worker.js', import.meta.url);
const pool = createPool(worker, {
  size: 2,
});

function* tasks(ms: number) {
  for (;;) yield ms;
}

const totalMs = { short: 0, long: 0 };
const share = (stream: 'short' | 'long', ms: number) =>
  lastValueFrom(
    pullFrom(tasks(ms)).pipe(
      solveWith(pool, {
        onOutcome({ runTime }) {
          totalMs[stream] += runTime;
        },
      }),
      takeWhile(() => Math.min(totalMs.short, totalMs.long) < 500),
    ),
  );

await Promise.all([share('short', 4), share('long', 50)]);
console.log(`each was given about half of the time: ${Math.abs(totalMs.short / totalMs.long - 1) < 0.5}`);

await pool.close();
