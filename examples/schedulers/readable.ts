import { Readable } from 'node:stream';
import { type WorkerOf, workerPool } from 'rearguard';
import { lastValueFrom, reduce } from 'rxjs';
import type solver from './words.worker.ts';

/** Simulates the rows of a database driver. */
const rows = (): Readable => Readable.from(['the first row', 'the second row', 'the last row']);

const worker: WorkerOf<typeof solver> = new URL('./words.worker.ts', import.meta.url);
const counts$ = workerPool({
  scheduler: rows,
  worker,
});

for (const run of ['the first run', 'the second run']) {
  const words = await lastValueFrom(counts$.pipe(reduce((sum, count) => sum + count, 0)));
  console.log(`${words} words in ${run}`);
}
