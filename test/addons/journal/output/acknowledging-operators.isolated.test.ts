import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { setImmediate as turn } from 'node:timers/promises';
import { createPool, mapAsync, pullFrom, saveWith, solveWith, workerPool } from 'rearguard';
import { fileJournal } from 'rearguard/journal';
import { inlineWorker } from 'rearguard/testing';
import {
  BehaviorSubject,
  buffer,
  bufferCount,
  catchError,
  concat,
  concatAll,
  connect,
  defer,
  EMPTY,
  endWith,
  filter,
  from,
  identity,
  map,
  merge,
  mergeMap,
  NEVER,
  type Observable,
  type OperatorFunction,
  of,
  pipe,
  Subject,
  share,
  startWith,
  switchMap,
  take,
  takeLast,
  takeUntil,
  takeWhile,
  tap,
  toArray,
} from 'rxjs';
import { describe, expect, it, onTestFinished } from 'vitest';
import { folder } from '../../../support/journaled.js';
import { journaledChunks, rowsIn, STOPPED, saveRows } from '../../../support/resumable-rows.js';
import { waitUntil } from '../../../support/wait-for.js';

type Chain = OperatorFunction<number[], unknown>;

const rows = (first: number, end: number) => Array.from({ length: end - first }, (_, at) => first + at);
/** The rows from 0 to 39, in chunks of five. */
const CHUNKS = rows(0, 8).map((task) => rows(5 * task, 5 * task + 5));

const atRow = <T>(row: number, action: () => void) => tap<T>((value) => rowsIn(value).includes(row) && action());
const throwAt = <T>(row: number) =>
  atRow<T>(row, () => {
    throw STOPPED;
  });

it.each<[string, Chain, number]>([
  ['split', concatAll(), 20],
  ['split and batched', pipe(concatAll(), bufferCount(9)), 15],
  ['batched and split', pipe(bufferCount(3), concatAll()), 15],
  ['collected and split', pipe(toArray(), concatAll()), 0],
])('resumes results that are %s at the first ticket with an unsaved row', async (_, chain, resumedAt) => {
  const job$ = journaledChunks(CHUNKS);
  await saveRows(job$.pipe(chain), { badRow: 23 });
  expect(await saveRows(job$.pipe(chain))).toEqual(rows(resumedAt, 40));
  expect(await saveRows(job$)).toEqual([]);
});

const stage = saveWith((rows: unknown) => rows);

it('does not acknowledge a result on which an operator throws', async () => {
  const job$ = journaledChunks(CHUNKS);
  await saveRows(job$.pipe(throwAt(23)));
  expect(await saveRows(job$)).toEqual(expect.arrayContaining(rows(20, 25)));
});

const flush$ = new Subject<void>();
async function* oneByOne(chunk: number[]) {
  yield* chunk;
}

it.each<[string, Chain, number[]]>([
  [
    'a header and a footer',
    pipe(startWith([-1]), endWith([-2]), bufferCount(3), map(rowsIn)),
    [-1, ...rows(0, 40), -2],
  ],
  ['a buffer that is empty at the end', pipe(tap({ complete: () => flush$.next() }), buffer(flush$)), rows(0, 40)],
  [
    'a stream that mapAsync reads',
    pipe(
      mapAsync((chunk) => from(oneByOne(chunk))),
      bufferCount(7),
    ),
    rows(0, 40),
  ],
])('does not take %s for an operator that waits', async (_, chain, saved) => {
  const job$ = journaledChunks(CHUNKS);
  expect([await saveRows(job$.pipe(chain)), await saveRows(job$)]).toEqual([saved, []]);
});

it('acknowledges a saved result, although its consumer fails a Subject that another pipeline reads', async () => {
  const job$ = journaledChunks(CHUNKS);
  const reply$ = new Subject<number[]>();
  const reply = saveRows(reply$.pipe(stage));
  await job$
    .pipe(
      stage,
      atRow(23, () => reply$.error(STOPPED)),
    )
    .forEach(String);
  expect([await reply, await saveRows(job$)]).toEqual([[], []]);
});

it('keeps a result at which a tap aborts the job, before saveWith has saved it', async () => {
  const path = join(folder(), 'job.journal');
  const controller = new AbortController();
  const saved: number[] = [];
  const saveAll = (rows$: Observable<number>) => rows$.pipe(saveWith((row) => saved.push(row))).forEach(String);
  // The second task ends only after the abort, so that the job still runs then.
  async function solve(task: number): Promise<number> {
    if (task === 1 && !controller.signal.aborted) await once(controller.signal, 'abort');
    return task;
  }
  await using pool = createPool(inlineWorker(solve), { size: 1 });
  const job$ = (signal?: AbortSignal) =>
    pullFrom([0, 1]).pipe(solveWith(pool, { journal: fileJournal(path, { id: String, replay: 'none' }), signal }));
  const aborted$ = job$(controller.signal).pipe(
    mapAsync((row) => turn(row)),
    tap(() => controller.abort(STOPPED)),
  );
  await expect(saveAll(aborted$)).rejects.toThrow();
  await saveAll(job$());
  expect(saved).toEqual([0, 1]);
});

it('repeats no saved result if an inclusive takeWhile after the save ends the job', async () => {
  const journal = fileJournal(join(folder(), 'job.journal'), { id: String, replay: 'none' });
  const saved: number[] = [];
  for (const expected of [
    [0, 1],
    [0, 1, 2, 3],
  ]) {
    await using pool = createPool(
      inlineWorker((task: number) => turn(task)),
      { size: 1 },
    );
    await pullFrom([0, 1, 2, 3])
      .pipe(
        solveWith(pool, { journal }),
        saveWith(async (row) => saved.push(await turn(row))),
        takeWhile((count) => count !== 2, true),
      )
      .forEach(String);
    expect(saved).toEqual(expected);
  }
});

describe('a buffer that is cut off is not acknowledged', () => {
  /** Calls `cut` between the fourth chunk and the fifth, when a buffer of three has the fourth. */
  const cutAfterFour = (chunks$: Observable<number[]>, cut: () => void) =>
    chunks$.pipe(
      mapAsync(async (chunk) => {
        await turn();
        if (chunk.includes(20)) cut();
        return chunk;
      }),
    );

  it.each<[string, (job$: Observable<number[]>) => Observable<unknown>]>([
    [
      'by takeUntil',
      (job$) => {
        const stop$ = new Subject<void>();
        return cutAfterFour(job$, () => stop$.next()).pipe(bufferCount(3), takeUntil(stop$));
      },
    ],
    [
      'by takeUntil, after another job has completed',
      (job$) => {
        const stop$ = new Subject<void>();
        const other$ = journaledChunks([[], [], []]);
        return concat(
          other$,
          cutAfterFour(job$, () => stop$.next()),
        ).pipe(bufferCount(3), takeUntil(stop$));
      },
    ],
    [
      'by switchMap',
      (job$) => {
        const isOn$ = new BehaviorSubject(true);
        const batches$ = cutAfterFour(job$, () => isOn$.next(false)).pipe(bufferCount(3));
        return isOn$.pipe(
          take(2),
          switchMap((isOn) => (isOn ? batches$ : of([]))),
        );
      },
    ],
    [
      'by an error that is caught',
      pipe(
        throwAt(20),
        bufferCount(3),
        catchError(() => EMPTY),
      ),
    ],
    [
      'by takeWhile',
      pipe(
        bufferCount(3),
        takeWhile((batch) => !rowsIn(batch).includes(20)),
      ),
    ],
  ])('%s', async (_, cutOff) => {
    const job$ = journaledChunks(CHUNKS);
    expect(await saveRows(cutOff(job$))).toEqual(rows(0, 15));
    expect(await saveRows(job$)).toEqual(rows(15, 40));
  });
});

it('does not acknowledge a buffer that is flushed too late, while takeUntil ends the pipe', async () => {
  const job$ = journaledChunks(CHUNKS);
  const [stop$, end$] = [new Subject<void>(), new Subject<void>()];
  const late$ = concat(job$.pipe(tap({ complete: () => setImmediate(() => stop$.next()) })), NEVER).pipe(
    buffer(end$),
    map(rowsIn),
    takeUntil(stop$),
    tap({ complete: () => end$.next() }),
  );
  expect([await saveRows(late$), await saveRows(job$)]).toEqual([[], rows(0, 40)]);
});

describe('a result that never reaches its save does not keep the journal locked', () => {
  it.each<[string, OperatorFunction<number, unknown>]>([
    [
      'if it is in a buffer that is cut off',
      (job$) => {
        const stop$ = new Subject<void>();
        return concat(job$.pipe(tap({ complete: () => setImmediate(() => stop$.next()) })), NEVER).pipe(
          toArray(),
          map(rowsIn),
          takeUntil(stop$),
        );
      },
    ],
    [
      'if it overflows the buffer of the next step',
      (job$) => {
        const pool = createPool(inlineWorker(Number), { size: 1 });
        onTestFinished(() => pool.close());
        return pullFrom(job$.pipe(mergeMap(() => rows(1, 5_000))), { overflow: { strategy: 'error', limit: 1 } }).pipe(
          solveWith(pool),
          catchError(() => EMPTY),
        );
      },
    ],
  ])('%s', async (_, lose) => {
    const journal = fileJournal(join(folder(), 'job.journal'), { id: String, replay: 'none' });
    const job$ = workerPool({ scheduler: [0], worker: inlineWorker(Number), size: 1, journal });
    await saveRows(job$.pipe(lose));
    await waitUntil(() => !existsSync(`${journal.path}.lock`));
    expect(await saveRows(job$)).toEqual([0]);
  });
});

it('a job that batches with bufferCount gets the batch of a failed save again', async () => {
  const batches$ = journaledChunks(rows(0, 2_500).map((row) => [row])).pipe(bufferCount(1000));
  expect([await saveRows(batches$, { badRow: 1_500 }), await saveRows(batches$)]).toEqual([
    rows(0, 1_000),
    rows(1_000, 2_500),
  ]);
});

it('a job that take ends does not repeat its last result', async () => {
  const firstTwo$ = journaledChunks(CHUNKS).pipe(map(rowsIn), take(2));
  expect([await saveRows(firstTwo$), await saveRows(firstTwo$)]).toEqual([rows(0, 10), rows(10, 20)]);
});

it('merged jobs repeat nothing if one ends while the buffer of the other has rows', async () => {
  const [short$, long$] = [journaledChunks([[-1]]), journaledChunks(CHUNKS)];
  const [startLong$, endShort$] = [new Subject<never>(), new Subject<never>()];
  const both$ = merge(
    concat(short$.pipe(tap({ complete: () => startLong$.complete() })), endShort$),
    concat(startLong$, long$).pipe(
      atRow(20, () => endShort$.complete()),
      toArray(),
    ),
  );
  expect(await saveRows(both$)).toEqual(rows(-1, 40));
  expect(await saveRows(merge(short$, long$))).toEqual([]);
});

it('a job whose last results are filtered out repeats nothing, and another job can follow it', async () => {
  const [first$, second$] = [journaledChunks([[-2], [-1]]), journaledChunks(CHUNKS)];
  const filtered$ = first$.pipe(filter((chunk) => !chunk.includes(-1)));
  expect(await saveRows(concat(filtered$, second$))).toEqual([-2, ...rows(0, 40)]);
  expect(await saveRows(merge(first$, second$))).toEqual([]);
});

it.each([
  ['inside a result repeats that result', 7, 5],
  ['in the first result repeats that result', 1, 0],
])('concatAll and a take that stops %s', async (_, taken, resumedAt) => {
  const job$ = journaledChunks(CHUNKS);
  expect(await saveRows(job$.pipe(concatAll(), take(taken)))).toEqual(rows(0, taken));
  expect(await saveRows(job$)).toEqual(rows(resumedAt, 40));
});

it('take before concatAll repeats nothing', async () => {
  const job$ = journaledChunks(CHUNKS);
  expect([await saveRows(job$.pipe(take(2), concatAll())), await saveRows(job$)]).toEqual([rows(0, 10), rows(10, 40)]);
});

it('acknowledges the results in takeLast only once all its values are saved', async () => {
  const last$ = journaledChunks(CHUNKS).pipe(takeLast(4));
  expect(await saveRows(last$, { badRow: 32 })).toEqual(rows(20, 30));
  expect([await saveRows(last$), await saveRows(last$)]).toEqual([rows(20, 40), []]);
});

describe('a pool in the Observable of a mapAsync call', () => {
  type Wrap = (parts$: Observable<number>) => Observable<number>;
  const deferred: Wrap = (parts$) => defer(() => parts$);
  const step = mapAsync((part: number) => part);
  const worker = inlineWorker((part: number) => turn(part));

  describe.each([{}, { retry: 1, timeout: 60_000 }])('with the options %j', (options) => {
    it.each<[string, Wrap]>([
      ['nothing', identity],
      ['defer', deferred],
      ['concat, before another stage', (parts$) => concat(parts$, pullFrom<number>([]))],
      ['mergeMap', (parts$) => of(0).pipe(mergeMap(() => parts$))],
      ['defer and a stage', pipe(deferred, step)],
      ['defer and share', pipe(deferred, share())],
      ['defer and connect', pipe(deferred, connect(identity))],
      ['merge, beside a stage that starts later', (parts$) => merge(parts$, pullFrom<number>([]))],
    ])('has its value delivered again only if it was cut short, inside %s', async (_, wrap) => {
      const job$ = journaledChunks([rows(0, 20), rows(20, 40)]);
      async function run(closeAt?: number) {
        const pool = createPool(worker, { size: 1, queueCapacity: 2 });
        const close = tap<number>((row) => row === closeAt && void pool.close());
        const solve = (chunk: number[]) => wrap(pullFrom(chunk).pipe(solveWith(pool, { onInterrupted() {} }), close));
        return saveRows(job$.pipe(mapAsync(solve, options))).finally(() => pool.close());
      }
      expect(await run(22)).not.toContain(39);
      expect([await run(), await run()]).toEqual([rows(20, 40), []]);
    });
  });

  it.each([
    ['drain()', rows(0, 20)],
    ['take', []],
  ])('is ended early with %s', async (how, repeated) => {
    const job$ = journaledChunks([rows(0, 20)]);
    function solve(chunk: number[]) {
      const pool$ = workerPool({ scheduler: chunk, worker, size: 1, queueCapacity: 2 });
      return deferred(pool$).pipe(how === 'take' ? take(1) : tap(() => void pool$.drain()));
    }
    await saveRows(job$.pipe(mapAsync(solve)));
    expect(await saveRows(job$)).toEqual(repeated);
  });
});
