import { statSync } from 'node:fs';
import { type WorkerOf, workerPool } from 'rearguard';
import type solver from './records.worker.ts';

const worker: WorkerOf<typeof solver> = new URL('./records.worker.ts', import.meta.url);
const paths = process.argv.slice(2);
const files = paths.map((path) => ({ path, large: statSync(path).size > 5_000_000 }));

workerPool({
  scheduler: files,
  worker,
  // Large files share a key, so only two run at once. Each small file needs a key of its own:
  // `undefined` counts as a key too.
  key: (file) => (file.large ? 'large' : file),
  perKey: { concurrency: 2 },
}).subscribe((line) => console.log(line));
