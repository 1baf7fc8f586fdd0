import { appendFile, readdir } from 'node:fs/promises';
import { createPool, drainOnSignals, mapAsync, pullFrom, solveWith, type WorkerOf } from 'rearguard';
import { map } from 'rxjs';
import type solver from './hash.worker.ts';

const worker: WorkerOf<typeof solver> = new URL('./hash.worker.ts', import.meta.url);
const pool = createPool(worker);
drainOnSignals(pool); // on SIGTERM, save the finished results

pullFrom(await readdir('.')) // or a generator, a stream
  .pipe(
    solveWith(pool, {
      deadLetters: { next: ({ task, error }) => console.error(`${task}: ${error.message}`) },
    }),
    map(({ file, sha256 }) => `${sha256} ${file}\n`),
    mapAsync((line) => appendFile('hashes.txt', line)),
  )
  .subscribe({ complete: () => console.log('every task has its outcome') });
