import { statSync } from 'node:fs';
import { type WorkerOf, workerPool } from 'rearguard';
import type solver from './records.worker.js';

const worker: WorkerOf<typeof solver> = new URL('./records.worker.js', import.meta.url);
const paths = process.argv.slice(2);
const files = paths.map((path) => ({ path, large: statSync(path).size > 5_000_000 }));

workerPool({
  scheduler: files,
  worker,
  key: (file) => (file.large ? 'large' : file),
  perKey: { concurrency: 2 },
}).subscribe((line) => console.log(line));
