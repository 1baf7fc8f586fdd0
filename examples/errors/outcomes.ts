import { solveWith, type WorkerOf } from 'rearguard';
import { of } from 'rxjs';
import type solver from './flaky.worker.ts';

const worker: WorkerOf<typeof solver> = new URL('./flaky.worker.ts', import.meta.url);

of('calm', 'missing')
  .pipe(solveWith(worker, { outcomes: true, ordered: true }))
  .subscribe(({ task, result, error }) => {
    if (error) console.log(`Gave up on ${task}: ${error.message}`);
    else console.log(`Fetched ${result}`);
  });
