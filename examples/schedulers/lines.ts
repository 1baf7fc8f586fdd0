import { open } from 'node:fs/promises';
import { fileURLToPath } from 'node:url';
import { type WorkerOf, workerPool } from 'rearguard';
import { lastValueFrom, reduce } from 'rxjs';
import type solver from './words.worker.ts';

async function* lines(path: string) {
  const file = await open(path);
  try {
    yield* file.readLines();
  } finally {
    await file.close();
  }
}

const worker: WorkerOf<typeof solver> = new URL('./words.worker.ts', import.meta.url);
const counts$ = workerPool({
  scheduler: () => lines(fileURLToPath(import.meta.url)),
  worker,
});

const words = await lastValueFrom(counts$.pipe(reduce((sum, count) => sum + count, 0)));
console.log(`this program has ${words > 50 ? 'more' : 'less'} than 50 words`);
