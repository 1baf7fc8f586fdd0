import { pullFrom, solveWith, type WorkerOf } from 'rearguard';
import { distinct, groupBy, mergeMap, toArray } from 'rxjs';
import type solver from './model.worker.ts';

const worker: WorkerOf<typeof solver> = new URL('./model.worker.ts', import.meta.url);

pullFrom([
  { model: 'en', text: 'hello' },
  { model: 'de', text: 'Hallo' },
  { model: 'en', text: 'hello' },
  { model: 'en', text: 'world' },
  { model: 'de', text: 'Welt' },
])
  .pipe(
    distinct(({ model, text }) => `${model} ${text}`),
    groupBy(({ model }) => model),
    mergeMap((group$) => group$.pipe(solveWith(worker, { size: 1 }))),
    toArray(),
  )
  .subscribe((lines) => console.log(lines.sort().join('\n')));
