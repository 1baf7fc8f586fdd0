import { setTimeout as sleep } from 'node:timers/promises';
import { type WorkerOf, workerPool } from 'rearguard';
import { lastValueFrom, toArray } from 'rxjs';
import type solver from './words.worker.js';

let saving = 0;
let mostAtOnce = 0;

const worker: WorkerOf<typeof solver> = new URL('./words.worker.js', import.meta.url);
const saved$ = workerPool({
  scheduler: ['one', 'two words', 'now three words', 'and these are four'],
  worker,
  async processResult(count, text) {
    mostAtOnce = Math.max(mostAtOnce, ++saving);
    await sleep(20);
    saving--;
    return `"${text}" saved with ${count}`;
  },
  processConcurrency: 2,
  ordered: true,
});

console.log(await lastValueFrom(saved$.pipe(toArray())));
console.log(`at most ${mostAtOnce} at a time`);
