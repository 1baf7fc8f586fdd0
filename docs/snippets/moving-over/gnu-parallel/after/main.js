import { workerPool } from 'rearguard';

const files = process.argv.slice(2);
const worker = new URL('./sha256sum.worker.js', import.meta.url);

workerPool({ scheduler: files, worker, ordered: true }).subscribe((line) => console.log(line));
