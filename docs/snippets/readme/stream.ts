import { readdir } from 'node:fs/promises';
import { type WorkerOf, workerPool } from 'rearguard';
import type solver from './hash.worker.ts';

const worker: WorkerOf<typeof solver> = new URL('./hash.worker.ts', import.meta.url);

workerPool({
  scheduler: await readdir('.'), // or another iterable, an Observable, a stream
  worker,
  deadLetters: { next: ({ task, error }) => console.error(`${task}: ${error.message}`) },
}).subscribe({
  next: ({ file, sha256 }) => console.log(sha256, file),
  complete: () => console.log('every task has its outcome'),
});
