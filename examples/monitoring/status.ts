import { type WorkerOf, workerPool } from 'rearguard';
import { lastValueFrom } from 'rxjs';
import type solver from './words.worker.js';

const worker: WorkerOf<typeof solver> = new URL('./words.worker.js', import.meta.url);
const counts$ = workerPool({
  scheduler: Array.from({ length: 5_000 }, (_, i) => `text number ${i}`),
  worker,
});

const finalStatus = lastValueFrom(counts$.status$);
await counts$.forEach(() => {});

const { done, total, remainingTime } = await finalStatus;
console.log({ done, total, remainingTime });
