import { pullFrom, type WorkerOf, workerPool } from 'rearguard';
import { map } from 'rxjs';
import type solver from './words.worker.ts';

const worker: WorkerOf<typeof solver> = new URL('./words.worker.ts', import.meta.url);
const counts$ = workerPool({
  scheduler: ['one', 'two words', 'and three more'],
  worker,
  ordered: true,
});

for await (const count of counts$) console.log(count);

const lines$ = counts$.pipe(map((count) => `words: ${count}`));
for await (const line of pullFrom(lines$)) console.log(line);
