import { type WorkerOf, workerPool } from 'rearguard';
import { lastValueFrom, toArray } from 'rxjs';
import type solver from './words.worker.ts';

let pulled = 0;
let mostAhead = 0;

function* texts(): Generator<string> {
  try {
    while (pulled < 1_000) {
      pulled++;
      mostAhead = Math.max(mostAhead, pulled - counts$.status.done);
      yield `text number ${pulled}`;
    }
  } finally {
    console.log('the scheduler was closed');
  }
}

const worker: WorkerOf<typeof solver> = new URL('./words.worker.ts', import.meta.url);
const counts$ = workerPool({
  scheduler: texts,
  worker,
  size: 2,
  queueCapacity: 10,
});

const counts = await lastValueFrom(counts$.pipe(toArray()));
console.log(`${counts.length} results, never more than ${mostAhead} tasks ahead of them`);
