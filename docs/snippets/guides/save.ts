import { setTimeout as sleep } from 'node:timers/promises';
import { type WorkerOf, workerPool } from 'rearguard';
import { lastValueFrom, toArray } from 'rxjs';
import type solver from './words.worker.js';

const worker: WorkerOf<typeof solver> = new URL('./words.worker.js', import.meta.url);
let saving = 0;

const saved$ = workerPool({
  scheduler: ['one', 'two words', 'now three words'],
  worker,
  size: 1,
  async processResult(count, text) {
    if (++saving > 1) throw new Error('never two at a time');
    await sleep(5);
    saving--;
    return `"${text}" saved with ${count}`;
  },
});

console.log(await lastValueFrom(saved$.pipe(toArray())));
