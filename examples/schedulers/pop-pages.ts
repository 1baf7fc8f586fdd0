import { pullFrom, type WorkerOf, workerPool } from 'rearguard';
import { concatAll, lastValueFrom } from 'rxjs';
import type solver from './words.worker.ts';

/** Simulates a list that forgets what it hands out, as with LPOP in Redis. */
const list = Array.from({ length: 1_000 }, (_, index) => `text number ${index}`);
const pop = async (count: number) => list.splice(0, count);
const putBack = (texts: string[]) => void list.push(...texts);

async function* pages() {
  for (;;) {
    const page = await pop(100);
    if (page.length === 0) return;
    // With `yield* page`, a shutdown would lose the rest of the page.
    yield page;
  }
}

let saved = 0;

const worker: WorkerOf<typeof solver> = new URL('./words.worker.ts', import.meta.url);
const counts$ = workerPool({
  scheduler: pullFrom(pages, { onDropped: putBack }).pipe(concatAll()),
  worker,
  size: 2,
  queueCapacity: 8,
  // Unfinished tasks return to the list, so a shutdown needs no warning.
  onInterrupted: () => undefined,
  onOutcome({ status, task }) {
    if (status === 'cancelled') return putBack([task]);
    if (status === 'failed') {
      process.exitCode = 1;
      return console.error(`failed: ${task}`);
    }
    // This stands in for a SIGTERM in the middle of a page.
    if (++saved === 5) counts$.drain({ waiting: 'cancel' });
  },
});

await lastValueFrom(counts$);
console.log(`stopped early: ${list.length > 0}`);
console.log(`${saved + list.length} of 1000 texts are saved or in the list`);
