// What becomes of finished results when their stream fails while its consumer is busy.
import { join } from 'node:path';
import { mapAsync, saveWith, workerPool } from 'rearguard';
import { fileJournal } from 'rearguard/journal';
import { inlineWorker } from 'rearguard/testing';
import { tap } from 'rxjs';
import { expect, it } from 'vitest';
import { fakeTimeForEach, settle, wait } from '../support/fake-time.js';
import { folder } from '../support/journaled.js';
import { collect } from '../support/pipes.js';

fakeTimeForEach();

const worker = inlineWorker((n: number) => wait(1).then(() => (n < 0 ? Promise.reject(new Error('bad row')) : n)));
const taking = (ms: number) => (n: number) => wait(ms).then(() => n);

it.each([
  ['in the buffer, without a journal', () => ({})],
  [
    'for processResult, with a journal',
    () => ({
      processResult: taking(500),
      journal: fileJournal(join(folder(), 'job.journal'), { id: String, replay: 'none' }),
    }),
  ],
])('results that wait %s are saved before the error', async (_, options) => {
  const pool$ = workerPool({ scheduler: [1, 2, 3, -1], worker, size: 1, ...options() });
  const run = collect(pool$.pipe(saveWith(taking(5_000))));
  await settle();
  expect(run).toMatchObject({ values: [1, 2, 3], ending: { name: 'TaskError' } });
});

it('buffered results keep their order if one of them makes an operator abort the job', async () => {
  const controller = new AbortController();
  const seen: number[] = [];
  collect(
    workerPool({ scheduler: [1, 2, 3, 4], worker, size: 1, signal: controller.signal }).pipe(
      tap((n) => n === 2 && controller.abort()),
      tap((n) => seen.push(n)),
      mapAsync(taking(100)),
    ),
  );
  await settle();
  expect(seen).toEqual([1, 2, 3, 4]);
});
