import { workerPool } from 'rearguard';

const counts$ = workerPool<string, number>({
  scheduler: ['one', 'two words', 'and three more'],
  worker: new URL('./words.worker.js', import.meta.url),
  ordered: true,
});

for await (const count of counts$) console.log(count);
