import { type WorkerOf, workerPool } from 'rearguard';
import { lastValueFrom } from 'rxjs';
import type solver from './words.worker.js';

const worker: WorkerOf<typeof solver> = new URL('./words.worker.js', import.meta.url);
const counts$ = workerPool({
  scheduler: Array.from({ length: 5_000 }, (_, i) => `text number ${i}`),
  worker,
});

const end = lastValueFrom(counts$.status$);
await counts$.forEach(() => {});

const { done, total, remainingTime, rate, waitTime, runTime } = await end;
console.log({ done, total, remainingTime });
console.log(rate > 0 && waitTime && runTime ? 'and how fast it went' : 'nothing was measured');
