import { join } from 'node:path';
import { Readable, Writable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { setImmediate as turn } from 'node:timers/promises';
import {
  batch,
  createPool,
  mapAsync,
  pullFrom,
  RearguardError,
  saveWith,
  solveWith,
  UnsafePipeError,
  workerPool,
} from 'rearguard';
import { type FileJournalOptions, fileJournal } from 'rearguard/journal';
import { inlineWorker } from 'rearguard/testing';
import {
  asapScheduler,
  buffer,
  bufferCount,
  bufferTime,
  catchError,
  concat,
  concatAll,
  concatMap,
  connect,
  count,
  debounceTime,
  delay,
  endWith,
  filter,
  from,
  groupBy,
  identity,
  ignoreElements,
  interval,
  lastValueFrom,
  map,
  merge,
  mergeMap,
  mergeWith,
  NEVER,
  Observable,
  type OperatorFunction,
  observeOn,
  of,
  pipe,
  Subject,
  scan,
  share,
  switchMap,
  take,
  takeUntil,
  tap,
  throwError,
  timeout,
  toArray,
  VirtualTimeScheduler,
  windowCount,
  zip,
  zipWith,
} from 'rxjs';
import { describe, expect, it, vi } from 'vitest';
import { folder } from '../../../support/journaled.js';
import { collect, stuck } from '../../../support/pipes.js';
import { journaledChunks, rowsIn, STOPPED, saveRows } from '../../../support/resumable-rows.js';

type Pipe = OperatorFunction<unknown, unknown>;

const ROWS = [...Array(12).keys()];
const newJob = (options?: Partial<FileJournalOptions<number>>, rows = ROWS) =>
  journaledChunks(
    rows.map((row) => [row]),
    options,
  );
const refusal = (remedy: string) => ({ code: 'REARGUARD_UNSAFE_PIPE_ERROR', message: expect.stringContaining(remedy) });

const slow = (value: unknown) => turn(value);
const save: Pipe = saveWith(slow);
const enrich: Pipe = mapAsync(slow);
const laterPool: Pipe = solveWith(inlineWorker(identity), { size: 1 });
const inGroups = (each: Pipe): Pipe =>
  pipe(
    groupBy(() => 0),
    mergeMap(each),
  );
/** Collects five values at a time, as users write it without RxJS's operators. */
const customBatches: Pipe = (source$) =>
  new Observable((subscriber) => {
    const values: unknown[] = [];
    return source$.subscribe({
      next: (value) => values.push(value) === 5 && subscriber.next(values.splice(0)),
      error: (error) => subscriber.error(error),
      complete: () => subscriber.complete(),
    });
  });
const throughSubject =
  (stage: Pipe): Pipe =>
  (source$) => {
    const subject = new Subject();
    return merge(
      stage(subject),
      source$.pipe(tap({ next: (value) => subject.next(value), finalize: () => subject.complete() })),
    );
  };

const REFUSED: Record<string, Record<string, Pipe>> = {
  'Save each result in saveWith': {
    'a subscriber': identity,
    toArray: toArray(),
    'concatMap(save)': concatMap(slow),
    'a custom operator and concatMap(save)': pipe(customBatches, concatMap(slow)),
    'a save inside concatMap': concatMap((value) => save(of(value))),
    mapAsync: enrich,
    'mapAsync and concatMap(save)': pipe(enrich, concatMap(slow)),
    'mapAsync, a buffer and a save inside concatMap': pipe(
      enrich,
      bufferCount(5),
      concatMap((rows) => save(of(rows))),
    ),
    'mapAsync, a Subject and mapAsync': pipe(enrich, throughSubject(enrich)),
    'a later pool that has processResult': solveWith(inlineWorker(identity), { size: 1, processResult: identity }),
    'batch and a subscriber': batch({ count: 3 }),
    'a later pool and a subscriber': laterPool,
    'mapAsync, batch and a subscriber': pipe(enrich, batch({ count: 3 })),
    'a job inside mapAsync, and a subscriber': (job$) => of(0).pipe(mapAsync(() => job$)),
    connect: connect(save),
    'a save inside groups': inGroups(save),
  },
  'use mapAsync in place of that operator': {
    delay: pipe(delay(1), save),
    concatMap: pipe(concatMap(slow), save),
    observeOn: pipe(observeOn(asapScheduler), save),
    debounceTime: pipe(debounceTime(1), save),
    switchMap: pipe(switchMap(slow), save),
    'concatMap after a buffer that is flushed': pipe(toArray(), concatMap(slow), save),
    'concatMap that emits at once and later': pipe(
      concatMap((value) => concat([[]], slow(value))),
      save,
    ),
    'mergeMap that waits only for the first': pipe(
      mergeMap((value, index) => (index === 0 ? slow(value) : of(value))),
      save,
    ),
    'delay between two saves': pipe(save, delay(1), save),
    'delay between mapAsync and the save': pipe(enrich, delay(1), save),
    'buffers inside groups': pipe(inGroups(bufferCount(3)), save),
    'windows that fill': pipe(windowCount(3), mergeMap(toArray()), save),
    'a window that never fills': pipe(windowCount(100), mergeMap(toArray()), save),
    'zip with a slower source': (job$) => {
      const ticks$ = new Subject();
      return job$.pipe(tap({ complete: () => setImmediate(() => ticks$.next(0)) }), zipWith(ticks$), save);
    },
  },
  'Use one pipe with one subscriber': {
    share: pipe(share(), save),
    'a save, share and a buffer, beside an earlier subscriber': (job$) => {
      const shared$ = job$.pipe(save, share());
      return merge(shared$, shared$.pipe(bufferTime(1), save));
    },
    'a custom operator': pipe(customBatches, save),
    'two saves': (job$) => merge(save(job$), save(job$)),
    'a save beside a subscriber': (job$) => merge(job$, save(job$)),
    'groups that mapAsync reads': pipe(
      groupBy(() => 0),
      mapAsync(pipe(bufferTime(1), save)),
    ),
    'a custom operator between two saves': pipe(save, customBatches, save),
    'a save, and another inside concatMap': pipe(
      save,
      concatMap((value) => save(of(value))),
    ),
    'a save, and another inside groups': pipe(save, inGroups(pipe(bufferTime(1), save))),
    'a Subject between two saves': pipe(save, throughSubject(save)),
    'a Subject and batch between two saves': pipe(save, throughSubject(pipe(batch({ count: 100 }), save))),
    'a Subject and mapAsync between two saves': pipe(save, throughSubject(pipe(enrich, save))),
    'a save, and batch and another inside concatMap': pipe(
      save,
      concatMap((value) => of(value).pipe(batch({ count: 2 }), save)),
    ),
    'a tap that feeds batch and a save, beside the save of the pipe': (job$) => {
      const copies$ = new Subject();
      const subscription = copies$.pipe(batch({ count: 100 }), save).subscribe();
      return job$.pipe(tap({ next: (value) => copies$.next(value), finalize: () => subscription.unsubscribe() }), save);
    },
  },
};

describe.each(Object.entries(REFUSED))('with the advice "%s"', (remedy, pipes) => {
  it.each(Object.entries(pipes))('refuses %s, and the next run delivers every result', async (_, consume) => {
    const job$ = newJob();
    await expect(job$.pipe(consume).forEach(String)).rejects.toMatchObject(refusal(remedy));
    expect(await saveRows(job$)).toEqual(ROWS);
  });
});

it.each<[string, Pipe]>([
  ['a subscriber', identity],
  ['mapAsync', enrich],
  ['a save inside concatMap', concatMap((value) => save(of(value)))],
  ['share and delay', pipe(share(), delay(1), save)],
  ['concatMap', pipe(concatMap(slow), save)],
  ['two saves', (job$) => merge(save(job$), save(job$))],
])("accepts %s with replay: 'results'", async (_, consume) => {
  const seen = await lastValueFrom(newJob({ replay: 'results' }).pipe(consume, toArray()));
  expect(new Set(rowsIn(seen))).toEqual(new Set(ROWS));
});

it.each<[string, Pipe, RegExp]>([
  ['no save', identity, /^The journal or queue cannot tell when a result is saved, .*pipe\(saveWith\(save\)\)/],
  ['where a second pool needs its saveWith', laterPool, /If a second pool saves, add it after the second pool/],
  ['what replaces a generator', identity, /If a generator or a stream passes .*, use mapAsync in its place/],
  ['a branch', pipe(share(), save), /^The results have a second subscriber, .*Use one pipe with one subscriber/],
  ['an operator that waits', pipe(delay(1), save), /^An operator before saveWith makes results wait, .*use mapAsync/],
])('throws an UnsafePipeError that explains %s', async (_, consume, message) => {
  const error = await newJob().pipe(consume).forEach(String).catch(identity);
  expect(error).toBeInstanceOf(UnsafePipeError);
  expect(error).toBeInstanceOf(RearguardError);
  expect(error).toMatchObject({
    name: 'UnsafePipeError',
    code: 'REARGUARD_UNSAFE_PIPE_ERROR',
    message: expect.stringMatching(message),
  });
});

describe('if a job inside mapAsync is refused', () => {
  it.each([
    ['retry', { retry: 3 }],
    ['deadLetters', { deadLetters: String }],
  ])('mapAsync fails at once, in spite of %s', async (_, options) => {
    const job$ = newJob();
    const runJob = vi.fn(() => job$.forEach(String));
    await expect(of(0, 1).pipe(mapAsync(runJob, options)).forEach(String)).rejects.toBeInstanceOf(UnsafePipeError);
    expect(runJob).toHaveBeenCalledOnce();
    expect(await saveRows(job$)).toEqual(ROWS);
  });
});

// `bufferTime` drops the values that it receives while it emits, so a refusal must not resume the steps before it.
it('loses no result if the refusal comes while bufferTime emits to a busy save', async () => {
  const job$ = newJob({}, [0, 1, 2, 3, 4]);
  const clock = new VirtualTimeScheduler(undefined, 10);
  const write = stuck<unknown>();
  const complete = vi.fn();
  const run = collect(
    job$.pipe(
      tap({ complete }),
      batch({ count: 3 }),
      concatAll(),
      bufferTime(10, null, 2, clock),
      concatMap((rows, index) => (index === 0 ? of(rows) : slow(rows))),
      saveWith(write.pass),
    ),
  );
  await expect.poll(() => complete).toHaveBeenCalled();
  clock.flush();
  write.release();
  await expect.poll(() => run.ending).toMatchObject(refusal('use mapAsync in place of that operator'));
  expect([rowsIn(run.values), await saveRows(job$)]).toEqual([
    [0, 1],
    [0, 1, 2, 3, 4],
  ]);
});

describe('if a hidden save after a visible one shows itself only at a later result', () => {
  const nestedSave: Pipe = concatMap((value) => save(of(value)));

  it.each<[string, Pipe]>([
    ['concatMap', nestedSave],
    ['groups', inGroups(save)],
    ['a Subject', throughSubject(save)],
  ])('behind a filter and %s, the pipe is still refused, and loses nothing', async (_, hiddenSave) => {
    const job$ = newJob();
    const withoutFirst: Pipe = filter((value) => !rowsIn(value).includes(0));
    await expect(job$.pipe(save, withoutFirst, hiddenSave).forEach(String)).rejects.toMatchObject(
      refusal('nested pipe'),
    );
    expect(await saveRows(job$)).toEqual(ROWS.slice(1));
  });

  describe.each<[string, Pipe]>([
    ['concatMap', nestedSave],
    ['a Subject', throughSubject(save)],
  ])('in %s', (_, hiddenSave) => {
    it.each<[string, Pipe]>([
      ['batch', batch({ count: 3 })],
      ['mapAsync', mapAsync(identity)],
    ])('the pipe is refused behind %s too', async (_, stage) => {
      const refused = newJob().pipe(save, stage, hiddenSave).forEach(String);
      await expect(refused).rejects.toMatchObject(refusal('nested pipe'));
    });
  });

  it("behind a buffer, only replay: 'results' delivers the buffered results again", async () => {
    const path = join(folder(), 'job.journal');
    const jobWith = (options?: Partial<FileJournalOptions<number>>) =>
      workerPool({
        scheduler: ROWS,
        worker: inlineWorker(Number),
        size: 1,
        ordered: true,
        journal: fileJournal(path, { replay: 'none', id: String, ...options }),
      });
    const refused = jobWith().pipe(save, bufferCount(5), nestedSave).forEach(String);
    await expect(refused).rejects.toMatchObject(refusal('nested pipe'));
    expect(await saveRows(jobWith())).toEqual(ROWS.slice(4));
    expect(await saveRows(jobWith({ replay: 'results' }))).toEqual(ROWS);
  });
});

it('refuses zip of two jobs, and both deliver every result again', async () => {
  const [first$, second$] = [newJob(), newJob()];
  await expect(saveRows(zip(first$, second$))).rejects.toMatchObject(refusal('zip'));
  expect([await saveRows(first$), await saveRows(second$)]).toEqual([ROWS, ROWS]);
});

it('delivers a result again that a tap has sent into the pipe of another job, which is refused', async () => {
  const [job$, other$] = [newJob(), newJob(undefined, [100])];
  const copies$ = new Subject<number[]>();
  const complete = vi.fn();
  const run = collect(other$.pipe(tap({ complete }), mergeWith(copies$), save));
  await expect.poll(() => complete).toHaveBeenCalled();
  await saveRows(job$.pipe(tap((rows) => copies$.next(rows))));
  expect(run.ending).toBeInstanceOf(UnsafePipeError);
  expect(await saveRows(job$)).toContain(0);
});

it('refuses a subscriber that is left over after the save has unsubscribed', async () => {
  const job$ = newJob();
  const saving = save(job$).subscribe();
  const ended = new Promise((resolve) => job$.subscribe({ error: resolve, complete: () => resolve('complete') }));
  saving.unsubscribe();
  expect([await ended, await saveRows(job$)]).toMatchObject([refusal('second subscriber'), ROWS]);
});

it.each<[string, Pipe]>([
  ['bufferTime', pipe(save, bufferTime(1))],
  ['buffer with a notifier', pipe(save, buffer(interval(1)))],
  ['bufferCount before bufferTime', pipe(save, bufferCount(5), bufferTime(1))],
  ['timeout', timeout({ each: 60_000 })],
  [
    'bufferTime with a size',
    pipe(
      bufferTime(1, null, 3),
      filter((some) => some.length > 0),
    ),
  ],
  [
    'scan as a buffer',
    pipe(
      scan((some: unknown[], row) => (some.length === 4 ? [row] : [...some, row]), []),
      filter((some) => some.length === 4),
    ),
  ],
  ['a concatMap that does not wait', concatMap((value) => of(value, value))],
  ['takeUntil with a Subject', pipe(takeUntil(new Subject()), bufferCount(5))],
  [
    'a custom operator that passes its subscriber on',
    (job$) => new Observable((subscriber) => job$.subscribe(subscriber)),
  ],
  ['calls that a Subject can stop', mapAsync((value) => from(slow(value)).pipe(takeUntil(new Subject())))],
  ['a split', pipe(bufferCount(3), concatAll())],
  ['a footer that stands for dropped results', pipe(ignoreElements(), endWith(ROWS))],
  [
    'an empty buffer that a tap flushes',
    (job$) => {
      const flush$ = new Subject<void>();
      return job$.pipe(
        tap(() => flush$.next()),
        buffer(flush$),
      );
    },
  ],
  [
    'a later pool that a tap closes',
    (job$) => {
      const pool = createPool(inlineWorker(identity), { size: 1 });
      return job$.pipe(
        tap(() => void pool.close()),
        solveWith(pool, { onInterrupted: () => undefined }),
      );
    },
  ],
  [
    'values without tickets beside a buffer',
    pipe(
      save,
      bufferCount(5),
      mergeWith(
        interval(1).pipe(
          take(5),
          map(() => []),
        ),
      ),
    ),
  ],
])('loses nothing with %s', async (_, between) => {
  const job$ = newJob();
  const saved = [...(await saveRows(job$.pipe(between), { badRow: 7 })), ...(await saveRows(job$))];
  expect(new Set(saved)).toEqual(new Set(ROWS));
});

it('follows the results of a job with which catchError goes on', async () => {
  const job$ = newJob();
  const failing$ = concat(
    newJob(undefined, [100]),
    throwError(() => new Error('no more input')),
  );
  const saved = [...(await saveRows(failing$.pipe(catchError(() => job$)), { badRow: 7 })), ...(await saveRows(job$))];
  expect(new Set(saved)).toEqual(new Set([100, ...ROWS]));
});

it('keeps the buffers of merged jobs apart', async () => {
  const first$ = newJob();
  const stop$ = new Subject<never>();
  const second$ = newJob(undefined, [100, 101]);
  // The first job has ended, but its buffer is never flushed.
  await saveRows(
    merge(
      concat(first$.pipe(tap({ complete: () => stop$.complete() })), new Subject()).pipe(toArray()),
      concat(stop$, second$),
    ),
    { badRow: 101 },
  );
  expect(await saveRows(first$)).toEqual(ROWS);
});

it.each<[string, Pipe]>([
  ['count', pipe(save, count())],
  ['concatMap', pipe(save, concatMap(slow))],
  ['share and delay', pipe(save, share(), delay(1))],
  ['share and a buffer', pipe(bufferCount(5), save, share(), bufferCount(2))],
  ['connect', pipe(bufferCount(5), save, connect(bufferCount(2)))],
  ['a custom operator', pipe(save, customBatches)],
  ['pullFrom', (job$) => pullFrom(save(job$))],
  ['the mapAsync that runs the job', (job$) => of(0).pipe(mapAsync(() => save(job$)))],
  ['mapAsync', pipe(save, enrich)],
  ['delay and mapAsync', pipe(save, delay(1), enrich)],
  ['share and mapAsync', pipe(save, share(), enrich)],
  ['mapAsync behind a Subject', pipe(save, throughSubject(enrich))],
  [
    'mapAsync inside concatMap',
    pipe(
      save,
      concatMap((value) => enrich(of(value))),
    ),
  ],
  ['mapAsync inside groups', pipe(save, inGroups(enrich))],
  ['batch', pipe(save, batch({ count: 5 }))],
  ['a later pool', pipe(save, laterPool)],
])('accepts %s after the save', async (_, consume) => {
  const job$ = newJob();
  await job$.pipe(consume).forEach(String);
  expect(await saveRows(job$)).toEqual([]);
});

describe.each(['processResult', 'onOutcome'])('%s is no save', (callback) => {
  const jobWithCallback = () =>
    workerPool({
      scheduler: ROWS,
      worker: inlineWorker(Number),
      size: 1,
      ordered: true,
      journal: fileJournal(join(folder(), 'job.journal'), { id: String, duplicateIds: 'error', replay: 'none' }),
      [callback]: identity,
    });

  it.each<[string, Pipe]>([
    ['a subscriber', identity],
    ['concatMap(save)', concatMap(slow)],
  ])('so %s after it is refused, and the next run delivers every result', async (_, consume) => {
    const job$ = jobWithCallback();
    await expect(job$.pipe(consume).forEach(String)).rejects.toMatchObject(refusal('add saveWith((result) => result)'));
    expect(await saveRows(job$)).toEqual(ROWS);
  });

  it('until a saveWith follows that passes each result on', async () => {
    const job$ = jobWithCallback();
    expect(
      await lastValueFrom(
        job$.pipe(
          saveWith((result) => result),
          concatMap(slow),
          toArray(),
        ),
      ),
    ).toEqual(ROWS);
    expect(await saveRows(job$)).toEqual([]);
  });
});

async function loopOver(values: AsyncIterable<unknown>): Promise<unknown[]> {
  const seen: unknown[] = [];
  for await (const value of values) seen.push(await slow(value));
  return seen;
}

/** Each reads the values one at a time, and returns them. */
const READERS: Record<string, (values: AsyncIterable<unknown>) => Promise<unknown[]>> = {
  'a loop': loopOver,
  'a web stream': (values) => loopOver(ReadableStream.from(values)),
  'a loop over a generator': (values) =>
    loopOver(
      (async function* () {
        yield* values;
      })(),
    ),
  async 'a Node stream'(values) {
    const seen: unknown[] = [];
    const table = new Writable({ objectMode: true, write: (value, _, next) => next(void seen.push(value)) });
    await pipeline(Readable.from(values), table);
    return seen;
  },
};

describe.each(Object.entries(READERS))('%s', (_, read) => {
  it.each<[string, (job$: ReturnType<typeof newJob>) => AsyncIterable<unknown>]>([
    ['the job', identity],
    ['a pipe', (job$) => pullFrom(job$.pipe(map(rowsIn)))],
    ['mapAsync', (job$) => pullFrom(enrich(job$))],
    ['batch', (job$) => pullFrom(job$.pipe(batch({ count: 5 })))],
    ['a later pool', (job$) => pullFrom(laterPool(job$))],
  ])('that reads %s is refused, and the next run delivers every result', async (_, iterableOf) => {
    const job$ = newJob();
    await expect(read(iterableOf(job$))).rejects.toMatchObject(refusal('for await loop into saveWith'));
    expect(await saveRows(job$)).toEqual(ROWS);
  });

  it('is accepted after the save', async () => {
    const job$ = newJob();
    expect([rowsIn(await read(pullFrom(save(job$)))), await saveRows(job$)]).toEqual([ROWS, []]);
  });

  it("is accepted with replay: 'results'", async () => {
    const job$ = newJob({ replay: 'results' });
    expect([rowsIn(await read(job$)), rowsIn(await read(job$))]).toEqual([ROWS, ROWS]);
  });
});

it('refuses an iterator of the job as the input of a save, and the next run delivers every result', async () => {
  const job$ = newJob();
  await expect(saveRows(pullFrom(job$[Symbol.asyncIterator]()))).rejects.toBeInstanceOf(UnsafePipeError);
  expect(await saveRows(job$)).toEqual(ROWS);
});

describe('only the last saveWith acknowledges', () => {
  const failAt = (row: number) => async (value: unknown) => {
    if (rowsIn(await slow(value)).includes(row)) throw STOPPED;
    return value;
  };

  it.each<[string, Pipe]>([
    ['nothing', identity],
    ['mapAsync', enrich],
    ['a later pool', laterPool],
    ['pullFrom', (saved$) => pullFrom(saved$)],
  ])('so a result comes again if the second save fails, with %s in between', async (_, between) => {
    const job$ = newJob();
    expect(await saveRows(job$.pipe(save, between), { badRow: 7 })).toEqual(ROWS.slice(0, 7));
    expect(await saveRows(job$)).toEqual(ROWS.slice(7));
  });

  it('so every result comes again if the save of a summary fails', async () => {
    const job$ = newJob();
    await expect(job$.pipe(save, count(), saveWith(failAt(ROWS.length))).forEach(String)).rejects.toBe(STOPPED);
    expect(await saveRows(job$)).toEqual(ROWS);
  });

  it('so no result comes again if a mapAsync after it fails', async () => {
    const job$ = newJob();
    await expect(job$.pipe(save, count(), mapAsync(failAt(ROWS.length))).forEach(String)).rejects.toBe(STOPPED);
    expect(await saveRows(job$)).toEqual([]);
  });
});

it('refuses a second save on the second subscriber of a later pool, and loses nothing', async () => {
  const job$ = newJob();
  const later$ = workerPool({ scheduler: save(job$), worker: inlineWorker(identity), size: 1 });
  await expect(merge(later$, save(later$)).forEach(String)).rejects.toMatchObject(refusal('second subscriber'));
  expect(await saveRows(job$)).toEqual(ROWS);
});

it('accepts a second job with its own save that starts after the summary of the first', async () => {
  const [first$, second$] = [newJob(), newJob()];
  const startSecond: Pipe = concatMap(() => save(second$));
  await first$.pipe(save, count(), enrich, startSecond).forEach(String);
  expect([await saveRows(first$), await saveRows(second$)]).toEqual([[], []]);
});

it('acknowledges the result at which take ends a job, although that starts another stage', async () => {
  const job$ = newJob();
  await concat(job$.pipe(save, take(3)), save(from([0]))).forEach(String);
  expect(await saveRows(job$)).toEqual(ROWS.slice(3));
});

describe('if the workers save their own output', () => {
  const jobOf = (solve: (task: number) => unknown) =>
    workerPool({
      scheduler: ROWS,
      worker: inlineWorker(solve),
      size: 1,
      journal: fileJournal(join(folder(), 'job.journal'), { id: String, replay: 'none' }),
    });

  it('accepts a subscriber without a callback for results', async () => {
    const job$ = jobOf(identity);
    await new Promise<void>((complete, error) => job$.subscribe({ complete, error }));
    expect(await saveRows(job$)).toEqual([]);
  });

  describe("RxJS's private field partialObserver", () => {
    it('shows whether subscribe was given a callback for results', () => {
      const subscriptions = [NEVER.subscribe(), NEVER.subscribe({ error: String }), NEVER.subscribe(String)];
      const callbacks = subscriptions.map((each) => Reflect.get(each, 'destination').partialObserver.next);
      expect(callbacks).toEqual([undefined, undefined, String]);
    });

    it('is needed, or a subscriber without a callback for results is refused', async () => {
      const job$ = jobOf(identity);
      const ended = new Promise<void>((complete, error) => {
        // This observer stands for that of a version of RxJS without the field.
        Reflect.set(job$.subscribe(), 'destination', { next() {}, error, complete });
      });
      await expect(ended).rejects.toMatchObject(refusal('Save each result in saveWith'));
      expect(await saveRows(job$)).toEqual(ROWS);
    });
  });

  it('refuses the first result that is not undefined, however late it comes', async () => {
    const job$ = jobOf((task) => (task === 11 ? task : undefined));
    await expect(job$.forEach(String)).rejects.toMatchObject(refusal('Save each result in saveWith'));
    expect(await saveRows(job$)).toEqual([11]);
  });

  it('accepts any subscriber if the solver returns nothing', async () => {
    const job$ = jobOf(() => undefined);
    await job$.pipe(filter(Boolean), map(rowsIn)).forEach(String);
    expect(await saveRows(job$)).toEqual([]);
  });

  it('accepts a loop until the first result that is not undefined', async () => {
    const job$ = jobOf((task) => (task === 11 ? task : undefined));
    await expect(loopOver(job$)).rejects.toMatchObject(refusal('Save each result in saveWith'));
    expect(await saveRows(job$)).toEqual([11]);
  });

  it('accepts a loop if the solver returns nothing', async () => {
    const job$ = jobOf(() => undefined);
    expect([await loopOver(job$), await saveRows(job$)]).toEqual([ROWS.map(() => undefined), []]);
  });

  it.each<[string, (task: number) => unknown]>([
    ['a result', identity],
    ['nothing', () => undefined],
  ])('refuses a last mapAsync before its first call, if the solver returns %s', async (_, solve) => {
    const job$ = jobOf(solve);
    const print = vi.fn();
    const dryRun = new Promise<void>((complete, error) => job$.pipe(mapAsync(print)).subscribe({ complete, error }));
    await expect(dryRun).rejects.toMatchObject(refusal('Save each result in saveWith'));
    expect(print).not.toHaveBeenCalled();
    expect(await saveRows(job$)).toHaveLength(ROWS.length);
  });

  it('refuses a last mapAsync that returns nothing, in spite of deadLetters', async () => {
    const job$ = jobOf(identity);
    const dryRun$ = job$.pipe(mapAsync(() => turn(), { deadLetters() {} }));
    await expect(dryRun$.forEach(String)).rejects.toMatchObject(refusal('Save each result in saveWith'));
    expect(await saveRows(job$)).toEqual(ROWS);
  });

  it('accepts a last mapAsync after a save', async () => {
    const job$ = jobOf(identity);
    await job$.pipe(save, enrich).forEach(String);
    expect(await saveRows(job$)).toEqual([]);
  });

  it('still delivers an undefined result again if its save fails', async () => {
    const job$ = jobOf(() => undefined);
    await expect(job$.pipe(saveWith(() => Promise.reject(STOPPED))).forEach(String)).rejects.toBe(STOPPED);
    expect(await saveRows(job$)).toHaveLength(ROWS.length);
  });
});
