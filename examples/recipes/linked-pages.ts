import { resolve } from 'node:path';
import { type WorkerOf, workerPool } from 'rearguard';
import type solver from './links.worker.ts';

const worker: WorkerOf<typeof solver> = new URL('./links.worker.ts', import.meta.url);
const start = resolve(process.argv[2] ?? 'README.md');

workerPool({ scheduler: [start], worker, distinct: (path) => path }).subscribe(console.log);
