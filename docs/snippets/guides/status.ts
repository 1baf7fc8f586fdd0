import { type WorkerOf, workerPool } from 'rearguard';
import { lastValueFrom, takeWhile } from 'rxjs';

const worker: WorkerOf<typeof import('./words.worker.js')> = new URL('./words.worker.js', import.meta.url);
const counts$ = workerPool({
  *scheduler() {
    for (let i = 0; i < 5_000; i++) yield `text number ${i}`;
  },
  total: 5_000,
  worker,
});

const end = lastValueFrom(counts$.status$.pipe(takeWhile(({ phase }) => phase !== 'stopped', true)));
await counts$.forEach(() => {});

const { done, total, remainingTime, rate, waitTime, runTime } = await end;
console.log({ done, total, remainingTime });
console.log(rate > 0 && waitTime && runTime ? 'and how fast it went' : 'nothing was measured');
