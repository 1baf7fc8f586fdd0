import { type WorkerOf, workerPool } from 'rearguard';
import type solver from './words.worker.ts';

const texts = ['a task', 'a longer task', 'the longest task of them all'];
let words = 0;

const worker: WorkerOf<typeof solver> = new URL('./words.worker.ts', import.meta.url);
const counts$ = workerPool({
  scheduler: texts,
  worker,
});

counts$.subscribe({
  next: (count) => {
    words += count;
  },
  complete: () => console.log(`${words} words in ${texts.length} texts`),
});
