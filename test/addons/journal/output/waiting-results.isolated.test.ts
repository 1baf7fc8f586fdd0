// Many results wait in an operator before the save. From 1,024 on, the journal merges their tickets into ranges.
import { join } from 'node:path';
import { setImmediate as turn } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { batch, mapAsync, saveWith, type WorkerPoolOptions, workerPool } from 'rearguard';
import { fileJournal } from 'rearguard/journal';
import { inlineWorker, type Solve } from 'rearguard/testing';
import {
  bufferCount,
  concatAll,
  count,
  filter,
  identity,
  lastValueFrom,
  map,
  merge,
  type Observable,
  type OperatorFunction,
  pipe,
  reduce,
  tap,
  toArray,
} from 'rxjs';
import { describe, expect, it } from 'vitest';
import { folder } from '../../../support/journaled.js';
import { STOPPED, saveRows } from '../../../support/resumable-rows.js';
import { useBatchesOf } from '../../../support/stream-tuning.js';
import { warnings } from '../../../support/warnings.js';

setFlagsFromString('--expose-gc');
const collectGarbage: () => void = runInNewContext('gc');

type Chain = OperatorFunction<number, unknown>;

const rows = (first: number, end: number) => Array.from({ length: end - first }, (_, at) => first + at);
const failingSave = saveWith(() => Promise.reject(STOPPED));

/** Returns a job of `total` numbered tasks with a new journal. Each subscription resumes it. */
function newJob(
  total: number,
  solve: Solve<number, number> = identity,
  options?: Pick<WorkerPoolOptions<number, number>, 'deadLetters'>,
): Observable<number> {
  useBatchesOf(256);
  return workerPool({
    *scheduler(from: number) {
      for (let task = from; task < total; task++) yield task;
    },
    worker: inlineWorker(solve),
    size: 1,
    ordered: true,
    journal: fileJournal(join(folder(), 'job.journal'), { replay: 'none' }),
    ...options,
  });
}

it('acknowledges none of 110,000 results in toArray or reduce until their save succeeds', async () => {
  const total = 110_000;
  const job$ = newJob(total);
  const sum$ = job$.pipe(reduce((sum, row) => sum + row, 0));
  await expect(lastValueFrom(job$.pipe(toArray(), failingSave))).rejects.toBe(STOPPED);
  await expect(lastValueFrom(sum$.pipe(failingSave))).rejects.toBe(STOPPED);
  expect([await saveRows(sum$), await saveRows(job$)]).toEqual([[(total * (total - 1)) / 2], []]);
});

const ROWS = 6_000;

/** Each job has the results from 0 to 5,999. The last item is the first row of the task that has row 3,500. */
const JOBS: [string, () => Observable<number>, number][] = [
  ['tasks', () => newJob(ROWS), 3_500],
  [
    'the parts of short generators',
    () =>
      newJob(ROWS / 3, function* (task) {
        yield* rows(3 * task, 3 * task + 3);
      }),
    3_498,
  ],
  [
    'the parts of long generators',
    () =>
      newJob(ROWS / 1_500, function* (task) {
        yield* rows(1_500 * task, 1_500 * task + 1_500);
      }),
    3_000,
  ],
  [
    'the parts of arrays',
    () =>
      newJob(ROWS / 3).pipe(
        map((task) => rows(3 * task, 3 * task + 3)),
        concatAll(),
      ),
    3_498,
  ],
];

describe.each(JOBS)('with results of %s', (_, createJob, resumedAt) => {
  it.each<[string, Chain]>([
    ['toArray', toArray()],
    ['batch and toArray', pipe(batch({ count: 7 }), toArray())],
    [
      'bufferCount, mapAsync and toArray',
      pipe(
        bufferCount(1_300),
        mapAsync((some) => turn(some)),
        toArray(),
      ),
    ],
    ['batch, concatAll and toArray', pipe(batch({ count: 1_300 }), concatAll(), toArray())],
  ])('%s acknowledges nothing if the save fails, and everything if it succeeds', async (_, chain) => {
    const job$ = createJob();
    expect(await saveRows(job$.pipe(chain), { badRow: 0 })).toEqual([]);
    expect([await saveRows(job$.pipe(chain)), await saveRows(job$)]).toEqual([rows(0, ROWS), []]);
  });

  it.each<[string, Chain]>([
    ['bufferCount', bufferCount(3_500)],
    ['batch', batch({ count: 3_500 })],
    ['two bufferCount', pipe(bufferCount(1_750), bufferCount(2))],
  ])('%s acknowledges exactly the tasks whose rows were all in the saved batch', async (_, chain) => {
    const job$ = createJob();
    expect(await saveRows(job$.pipe(chain), { badRow: 3_500 })).toEqual(rows(0, 3_500));
    expect(await saveRows(job$.pipe(toArray()))).toEqual(rows(resumedAt, ROWS));
  });

  it('a filter acknowledges what it has dropped with the next saved result, and no sooner', async () => {
    const job$ = createJob();
    const matches$ = job$.pipe(filter((row) => row === 3_499 || row === 5_900));
    expect(await saveRows(matches$, { badRow: 5_900 })).toEqual([3_499]);
    expect(await saveRows(job$.pipe(toArray()))).toEqual(rows(resumedAt, ROWS));
  });
});

it('delivers no failed task again that lies between the results of a failed save', async () => {
  const isGood = (row: number) => row % 7 !== 3;
  const letters: number[] = [];
  const job$ = newJob(ROWS, (task) => (isGood(task) ? task : Promise.reject(new Error('bad row'))), {
    deadLetters: ({ task }) => void letters.push(task),
  });
  await saveRows(job$.pipe(toArray()), { badRow: 0 });
  expect([await saveRows(job$.pipe(toArray())), await saveRows(job$)]).toEqual([rows(0, ROWS).filter(isGood), []]);
  expect(letters).toEqual(rows(0, ROWS).filter((row) => !isGood(row)));
});

it('does not acknowledge the dead letters of a mapAsync that lie between saved results', async () => {
  warnings();
  const isBad = (row: number) => row % 7 === 3;
  const job$ = newJob(ROWS);
  const check = mapAsync((row: number) => (isBad(row) ? Promise.reject(new Error('bad row')) : row), {
    deadLetters() {},
  });
  await saveRows(job$.pipe(check, toArray()));
  expect(await saveRows(job$.pipe(toArray()))).toEqual(rows(0, ROWS).filter(isBad));
});

it('counts each merged result of a dead letter in its warning', async () => {
  const warned = warnings();
  const job$ = newJob(ROWS);
  await job$
    .pipe(
      toArray(),
      saveWith(() => Promise.reject(STOPPED), { deadLetters() {} }),
    )
    .forEach(String);
  expect(warned).toMatchObject([[expect.stringContaining(`did not save ${ROWS} of its results`), {}]]);
  expect(await saveRows(job$.pipe(count()))).toEqual([ROWS]);
});

it('keeps the results of two journals apart that wait in one operator', async () => {
  const [first$, second$] = [newJob(ROWS), newJob(ROWS / 2, (task) => ROWS + task)];
  const both$ = merge(first$, second$).pipe(toArray());
  await saveRows(both$, { badRow: 0 });
  expect((await saveRows(both$)).sort((a, b) => a - b)).toEqual(rows(0, 1.5 * ROWS));
  expect([await saveRows(first$), await saveRows(second$)]).toEqual([[], []]);
});

it.each<[string, Chain]>([
  ['filter', filter(() => false)],
  [
    'filter and reduce',
    pipe(
      filter((row) => row % 2 === 0),
      reduce((sum, row) => sum + row, 0),
    ),
  ],
])(
  'takes no memory for the results that wait behind %s',
  async (_, chain) => {
    // The heap varies by a few megabytes whatever the number of results, so they must be many.
    const [warm, total] = [10_000, 310_000];
    const heap: number[] = [];
    function measure(row: number): void {
      if (row !== warm && row !== total - 1) return;
      collectGarbage();
      heap.push(process.memoryUsage().heapUsed);
    }
    await saveRows(newJob(total).pipe(tap(measure), chain));
    const [before, after] = heap as [number, number];
    // A ticket that is kept takes about ten times as many bytes.
    expect((after - before) / (total - warm)).toBeLessThan(30);
  },
  120_000,
);
