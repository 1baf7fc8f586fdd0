import { readdir } from 'node:fs/promises';
import { workerPool } from 'rearguard';

const worker = new URL('./gzip.worker.js', import.meta.url);

const files = (await readdir('docs/guides')).map((name) => `docs/guides/${name}`);
let sum = 0;
await workerPool({ scheduler: files, worker }).forEach((size) => {
  sum += size;
});
console.log(sum);
