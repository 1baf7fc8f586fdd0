import { pullFrom, workerPool } from 'rearguard';
import { map } from 'rxjs';

const counts$ = workerPool<string, number>({
  scheduler: ['one', 'two words', 'and three more'],
  worker: new URL('./words.worker.js', import.meta.url),
  ordered: true,
});

for await (const count of counts$) console.log(count);

const lines$ = counts$.pipe(map((count) => `words: ${count}`));
for await (const line of pullFrom(lines$)) console.log(line);
