import { type WorkerOf, workerPool } from 'rearguard';
import { lastValueFrom, reduce } from 'rxjs';
import type solver from './words.worker.ts';

/** Simulates a paged API or a database cursor. */
async function fetchPage(number: number): Promise<{ texts: string[]; isLast: boolean }> {
  return { texts: [`first of page ${number}`, `second of page ${number}`], isLast: number === 3 };
}

async function* texts() {
  for (let number = 1; ; number++) {
    const page = await fetchPage(number);
    yield* page.texts;
    if (page.isLast) return;
  }
}

const worker: WorkerOf<typeof solver> = new URL('./words.worker.ts', import.meta.url);
const counts$ = workerPool({
  scheduler: texts,
  worker,
});

const words = await lastValueFrom(counts$.pipe(reduce((sum, count) => sum + count, 0)));
console.log(`${words} words on 3 pages`);
