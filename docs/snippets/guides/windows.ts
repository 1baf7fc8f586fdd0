import { type WorkerOf, workerPool } from 'rearguard';

const worker: WorkerOf<typeof import('./insert.worker.js')> = new URL('./insert.worker.js', import.meta.url);

workerPool({
  scheduler: [
    { table: 'users', name: 'ann' },
    { table: 'towns', name: 'oslo' },
    { table: 'users', name: 'bob' },
    { table: 'towns', name: 'rome' },
    { table: 'users', name: 'eve' },
  ],
  worker,
  window: { size: 100, withinMs: 50, by: ({ table }) => table },
  ordered: true,
}).subscribe((line) => console.log(line));
