import { workerPool } from 'rearguard';

workerPool<typeof import('./insert.worker.js')>({
  scheduler: [
    { table: 'users', name: 'ann' },
    { table: 'towns', name: 'oslo' },
    { table: 'users', name: 'bob' },
    { table: 'towns', name: 'rome' },
    { table: 'users', name: 'eve' },
  ],
  worker: new URL('./insert.worker.js', import.meta.url),
  window: { size: 100, withinMs: 50, by: ({ table }) => table },
  ordered: true,
}).subscribe((line) => console.log(line));
