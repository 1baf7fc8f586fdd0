import { readdir } from 'node:fs/promises';
import { workerPool } from 'rearguard';

workerPool<typeof import('./hash.worker.ts')>({
  scheduler: await readdir('.'), // or another iterable, an Observable, a stream
  worker: new URL('./hash.worker.ts', import.meta.url),
  deadLetters: { next: ({ task, error }) => console.error(`${task}: ${error.message}`) },
}).subscribe({
  next: ({ file, sha256 }) => console.log(sha256, file),
  complete: () => console.log('every task has its outcome'),
});
