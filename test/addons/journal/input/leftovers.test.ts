// What a run does with the outcomes and child tasks whose tasks its scheduler does not produce.
import { join } from 'node:path';
import {
  createPool,
  PoolClosedError,
  type SolveOptions,
  saveWith,
  solveWith,
  TooManyFailuresError,
  workerPool,
} from 'rearguard';
import { type FileJournalOptions, fileJournal, readJournal } from 'rearguard/journal';
import { inlineWorker, type Solve } from 'rearguard/testing';
import { NEVER, noop, Subject, startWith, take } from 'rxjs';
import { describe, expect, it, vi } from 'vitest';
import { fakeTimeForEach, passUntil, wait } from '../../../support/fake-time.js';
import { folder, saving } from '../../../support/journaled.js';
import { all } from '../../../support/pools.js';
import { warnings } from '../../../support/warnings.js';

fakeTimeForEach();

const ROWS = [0, 1, 2, 3, 4, 5];
const FULL = new Error('the disk is full');
const echo = (row: number) => row;
/** The later a row comes, the sooner it finishes, so the journal stores them in reverse. */
const backwards = (row: number) => wait(100 - 10 * row).then(() => row);
const ORDERED = { ordered: true, size: 1, concurrencyPerWorker: 8 };

describe.each(['results', 'none'] as const)('an ordered job with replay: %s', (replay) => {
  it.each([0, 2])('emits its stored results in order if a Subject has repeated %i tasks at the stop', async (count) => {
    warnings();
    const journal = fileJournal(join(folder(), 'job.journal'), { id: String, replay });
    const options = { worker: inlineWorker(backwards), journal, ...ORDERED };
    const unsaved$ = workerPool({ scheduler: ROWS, ...options }).pipe(saveWith(() => Promise.reject(FULL)));
    await expect(passUntil(all(unsaved$))).rejects.toBe(FULL);

    const rows$ = new Subject<number>();
    const pool$ = workerPool({ scheduler: rows$, ...options });
    const saved = all(pool$.pipe(saving()));
    for (const row of ROWS.slice(0, count)) rows$.next(row);
    await passUntil(wait(10));
    pool$.drain();
    expect(await passUntil(saved)).toEqual(ROWS);
  });
});

it('reports a stop that drops tasks behind a replay, even if the stop is repeated', async () => {
  warnings();
  const journal = fileJournal(join(folder(), 'job.journal'), { replay: 'none' });
  const options = { worker: inlineWorker(echo), journal, ordered: true, size: 4, queueCapacity: 4 };
  const upTo = (end: number) => (from: number) => ROWS.slice(from, end);
  const unsaved$ = workerPool({ scheduler: upTo(5), ...options }).pipe(
    saveWith(() => wait(9).then(() => Promise.reject(FULL))),
  );
  await expect(passUntil(all(unsaved$))).rejects.toBe(FULL);

  const onInterrupted = vi.fn();
  const pool$ = workerPool({ scheduler: upTo(6), ...options, onInterrupted });
  const saved = all(pool$.pipe(saveWith((row) => wait(100).then(() => row))));
  await passUntil(wait(10));
  pool$.drain();
  pool$.drain({ waiting: 'cancel' });
  expect(await passUntil(saved)).toEqual(ROWS.slice(0, 5));
  expect(onInterrupted).toHaveBeenCalledOnce();
});

describe('an ordered job with stored child tasks', () => {
  const solve: Solve<number, number> = (row, { enqueue }) => {
    for (const child of row === 0 ? ROWS.slice(1) : []) enqueue(child);
    return backwards(row);
  };
  const newOptions = () => ({
    worker: inlineWorker(solve),
    journal: fileJournal(join(folder(), 'job.journal'), { id: String, replay: 'results' }),
    ...ORDERED,
  });

  it('replays them in the order of the first run', async () => {
    const rows$ = workerPool({ scheduler: [0], ...newOptions() });
    expect([await passUntil(all(rows$)), await passUntil(all(rows$))]).toEqual([ROWS, ROWS]);
  });

  it('runs them although its input never ends', async () => {
    const options = newOptions();
    await passUntil(all(workerPool({ scheduler: [0], ...options }).pipe(take(1))));
    const rows$ = workerPool({ scheduler: NEVER.pipe(startWith(0)), ...options });
    expect(await passUntil(all(rows$.pipe(take(ROWS.length))))).toEqual(ROWS);
  });
});

describe('a journal behind one that does not replay', () => {
  interface Second extends SolveOptions<number, number> {
    concurrencyPerWorker?: number;
    queueCapacity?: number;
    solve?: Solve<number, number>;
    retryFailed?: FileJournalOptions['retryFailed'];
    /** The save of this row fails. */
    badRow?: number;
    rows?: number[];
    id?: (row: number) => number;
    closeAfter?: number;
  }

  function newJob(replay: FileJournalOptions['replay'] = 'results') {
    warnings();
    const home = folder();
    const path = join(home, 'second');
    /** Returns what a run has saved, and its error. */
    async function run(second: Second = {}) {
      const { solve = echo, id = echo, retryFailed, badRow, rows = ROWS, closeAfter, ...rest } = second;
      const { concurrencyPerWorker = 8, queueCapacity, ...options } = rest;
      const pool = createPool(inlineWorker(solve), { size: 1, concurrencyPerWorker, queueCapacity });
      if (closeAfter) setTimeout(() => pool.close(), closeAfter);
      const saved: unknown[] = [];
      const first = fileJournal(join(home, 'first'), { id: String, replay: 'none' });
      const journal = fileJournal(path, { id, replay, retryFailed });
      const saved$ = workerPool({ scheduler: rows, worker: inlineWorker(echo), journal: first, ...ORDERED }).pipe(
        solveWith(pool, { journal, outcomes: true, ...options }),
        saveWith(({ task, result, error }) => {
          if (task === badRow) throw FULL;
          saved.push(error ? `${task} failed` : result);
        }),
      );
      await passUntil(saved$.forEach(noop).catch((error) => saved.push(error)));
      await passUntil(pool.close());
      return saved;
    }
    return { run, summary: () => passUntil(readJournal(path).summary()) };
  }
  const downFrom = (first: number) => (row: number) => (row < first ? row : Promise.reject(new Error('status 503')));
  const failsOnTwo = (row: number) => (row === 2 ? Promise.reject(new Error('status 503')) : row);

  it('replays ordered results before the tasks that once came after them', async () => {
    const { run } = newJob();
    expect(await run({ solve: backwards, ordered: true, badRow: 3 })).toEqual([0, 1, 2, FULL]);
    expect(await run({ ordered: true, rows: [...ROWS, 6] })).toEqual([...ROWS, 6]);
    expect(await run({ ordered: true })).toEqual([...ROWS, 6]);
  });

  it('saves ordered results in order, although the first journal no longer sends their tasks', async () => {
    const { run } = newJob('none');
    await run({ solve: backwards, ordered: true, badRow: 1 });
    await run({ ordered: true, badRow: 2 });
    expect(await run({ ordered: true, rows: [...ROWS, 6] })).toEqual([2, 3, 4, 5, 6]);
  });

  it('keeps the failures of an outage, and retries them with retryFailed', async () => {
    const { run } = newJob();
    const stopped = await run({ solve: downFrom(2), maxFailuresInARow: 3, ordered: true, concurrencyPerWorker: 1 });
    expect(stopped).toEqual([0, 1, '2 failed', '3 failed', expect.any(TooManyFailuresError)]);
    expect(await run({ ordered: true })).toEqual([0, 1, '2 failed', '3 failed', 4, 5]);
    expect(await run({ ordered: true, retryFailed: true })).toEqual(ROWS);
  });

  it.each(['results', 'none'] as const)(
    'retries a saved failure from its own copy, with replay: %s',
    async (replay) => {
      const { run, summary } = newJob(replay);
      await run({ solve: failsOnTwo });
      expect((await run({ retryFailed: true })).toSorted()).toEqual(replay === 'none' ? [2] : ROWS);
      expect(await summary()).toMatchObject({ done: ROWS.length, failed: 0 });
    },
  );

  describe('with a failed task that is corrected', () => {
    const BAD = 2.5;
    const solve = (row: number) => (row === BAD ? Promise.reject(new Error('no integer')) : row);
    const options = { solve, id: Math.floor, retryFailed: true };

    it('runs that, and not its own copy', async () => {
      const { run } = newJob();
      await run({ ...options, rows: [0, 1, BAD] });
      expect((await run({ ...options, rows: [0, 1, BAD, 3, 2] })).toSorted()).toEqual([0, 1, 2, 3]);
    });

    it('fails an ordered run in which that comes too late, and runs it in the next', async () => {
      const { run } = newJob();
      await run({ ...options, ordered: true, rows: [0, BAD] });
      const corrected = { ...options, ordered: true, rows: [0, BAD, 3, 2] };
      expect(String((await run(corrected)).at(-1))).toContain('came only after the journal had retried its own copy');
      expect((await run(corrected)).toSorted()).toEqual([0, 2, 3]);
    });
  });

  it('starts no more retries after a stop', async () => {
    const { run } = newJob('none');
    await run({ solve: downFrom(0), ordered: true });
    const options = { ordered: true, retryFailed: true, queueCapacity: 1, concurrencyPerWorker: 1 };
    expect(await run({ ...options, solve: backwards, rows: [...ROWS, 6], closeAfter: 50 })).toEqual([
      0,
      1,
      expect.any(PoolClosedError),
    ]);
    expect(await run({ ...options, rows: [...ROWS, 6] })).toEqual([2, 3, 4, 5, 6]);
  });

  it.each([false, true])('reads saved failures only as the pool has room for them: ordered %s', async (ordered) => {
    const { run } = newJob('none');
    await run({ solve: downFrom(0), ordered });
    let queued = 0;
    let most = 0;
    const key = () => ++queued;
    const solve = (row: number) => {
      most = Math.max(most, queued--);
      return backwards(row);
    };
    const saved = await run({ solve, key, ordered, retryFailed: true, queueCapacity: 1, concurrencyPerWorker: 1 });
    expect([saved, most <= 2]).toEqual([ROWS, true]);
  });

  it('runs a retried task once if a new task overtakes it', async () => {
    const { run } = newJob();
    await run({ solve: failsOnTwo, ordered: true, badRow: 2 });
    const saved = await run({ ordered: true, retryFailed: true, rows: [9, ...ROWS] });
    expect(saved.toSorted()).toEqual([...ROWS, 9]);
  });

  it('gives the rows of a failed generator again', async () => {
    function* solve(row: number) {
      yield row;
      throw new Error('the file is cut short');
    }
    const { run } = newJob();
    const expected = [1, '1 failed'];
    expect([await run({ solve, rows: [1] }), await run({ solve, rows: [1] })]).toEqual([expected, expected]);
  });
});
