import { setTimeout as sleep } from 'node:timers/promises';
import { drainOnSignals, mapAsync, type WorkerOf, workerPool } from 'rearguard';
import { showProgress } from 'rearguard/terminal';
import { bufferCount } from 'rxjs';
import type solver from './words.worker.ts';

const worker: WorkerOf<typeof solver> = new URL('./words.worker.ts', import.meta.url);
let done = 0;
let saved = 0;

function* texts() {
  for (;;) yield 'there is always one more';
}

async function save(counts: number[]) {
  await sleep(20);
  if (saved === 0) console.log('working');
  saved += counts.length;
}

const pool$ = workerPool({
  scheduler: texts,
  worker,
  onInterrupted(reason) {
    done = reason.done;
  },
});
drainOnSignals(pool$);
showProgress(pool$);

pool$
  .pipe(bufferCount(500), mapAsync(save))
  .subscribe({ complete: () => console.log(`every finished result was saved: ${saved === done}`) });
