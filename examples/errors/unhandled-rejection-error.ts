import { type WorkerOf, workerPool } from 'rearguard';
import type solver from './forgotten-await.worker.ts';

const worker: WorkerOf<typeof solver> = new URL('./forgotten-await.worker.ts', import.meta.url);

workerPool({ scheduler: ['no-such-folder/notes.txt'], worker, size: 1 }).subscribe({
  next: console.log,
  error: (error) => console.log(error.name, error.cause.code),
});
