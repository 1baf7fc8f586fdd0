import { setTimeout as sleep } from 'node:timers/promises';
import { batch, mapAsync, pullFrom, solveWith, type WorkerOf } from 'rearguard';
import { filter, take } from 'rxjs';
import type solver from './words.worker.ts';

const worker: WorkerOf<typeof solver> = new URL('./words.worker.ts', import.meta.url);
let read = 0;
let uploaded = 0;

function* texts() {
  for (;;) yield `text number ${++read}`;
}

async function upload(counts: number[]) {
  await sleep(20); // a slow server
  uploaded += counts.length;
}

pullFrom(texts)
  .pipe(
    solveWith(worker),
    filter((count) => count > 0),
    batch({ count: 100 }),
    mapAsync(upload),
    take(50), // ends the example after 50 uploads
  )
  .subscribe({
    complete() {
      console.log(`Uploaded ${uploaded} counts`);
      console.log(`Read fewer than 8000 texts: ${read < 8000}`);
    },
  });
