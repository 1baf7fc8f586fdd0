import { createPool, pullFrom, solveWith, type WorkerOf } from 'rearguard';
import type solver from './words.worker.js';

const worker: WorkerOf<typeof solver> = new URL('./words.worker.js', import.meta.url);
const pool = createPool(worker, { size: 2, queueCapacity: 10 });

let pulled = 0;

function* texts() {
  try {
    for (;;) yield `text number ${++pulled}`;
  } finally {
    console.log('the scheduler is released');
  }
}

let words = 0;
const counts$ = pullFrom(texts).pipe(solveWith(pool));
for await (const count of pullFrom(counts$)) {
  words += count;
  if (words >= 300) break;
}
console.log(`${words} words in 100 texts; no more than 24 texts were pulled beyond them: ${pulled <= 124}`);

await pool.close();
