import { setTimeout as sleep } from 'node:timers/promises';
import { type WorkerOf, workerPool } from 'rearguard';
import { lastValueFrom, toArray } from 'rxjs';
import type solver from './words.worker.ts';

const worker: WorkerOf<typeof solver> = new URL('./words.worker.ts', import.meta.url);

const saved$ = workerPool({
  scheduler: ['one', 'two words', 'now three words'],
  worker,
  size: 1,
  async processResult(count, text) {
    // Simulates a database write.
    await sleep(5);
    return `"${text}" saved with ${count}`;
  },
});

console.log(await lastValueFrom(saved$.pipe(toArray())));
