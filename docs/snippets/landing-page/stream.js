import { opendir } from 'node:fs/promises';
import { workerPool } from 'rearguard';

async function* files() {
  for await (const entry of await opendir('.'))
    if (entry.isFile()) yield entry.name;
}

workerPool({
  scheduler: files,
  worker: new URL(
    './hash.worker.js',
    import.meta.url,
  ),
}).subscribe({
  next: ({ file, hash }) =>
    console.log(hash, file),
  error: (error) => console.error(error),
  complete: () => console.log('done'),
});
