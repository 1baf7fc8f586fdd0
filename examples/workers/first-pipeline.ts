import { pullFrom, solveWith, type WorkerOf } from 'rearguard';
import { map, reduce } from 'rxjs';
import type solver from './words.worker.ts';

const worker: WorkerOf<typeof solver> = new URL('./words.worker.ts', import.meta.url);

pullFrom(['one task', 'and another task'])
  .pipe(
    map((text) => `${text}, in a pipeline`),
    solveWith(worker),
    reduce((sum, count) => sum + count, 0),
  )
  .subscribe((sum) => console.log(`${sum} words`));
