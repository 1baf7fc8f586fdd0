import { type WorkerOf, workerPool } from 'rearguard';
import { showProgress } from 'rearguard/terminal';
import type solver from './words.worker.ts';

const texts = ['a task', 'a longer task', 'the longest task of them all'];

const worker: WorkerOf<typeof solver> = new URL('./words.worker.ts', import.meta.url);
const counts$ = workerPool({
  scheduler: texts,
  worker,
});

const progress = showProgress(counts$, { unit: 'text', screen: process.stdout, clear: true });
await counts$.forEach((count) => {
  progress.log(`${count} words`);
});
