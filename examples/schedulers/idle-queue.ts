import { EventEmitter, once } from 'node:events';
import { createPool, pullFrom, solveWith, type WorkerOf } from 'rearguard';
import type solver from './words.worker.ts';

const queue = new EventEmitter();

async function* messages(_from: number, signal: AbortSignal) {
  try {
    yield 'the only message for now';
    for (;;) yield String(await once(queue, 'message', { signal }));
  } finally {
    console.log('the scheduler was closed');
  }
}

const worker: WorkerOf<typeof solver> = new URL('./words.worker.ts', import.meta.url);
const pool = createPool(worker);

const counts$ = pullFrom(messages).pipe(solveWith(pool));
for await (const count of pullFrom(counts$)) {
  console.log(`${count} words`);
  break;
}
await pool.close();
