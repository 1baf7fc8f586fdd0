// `batch` between a journal and the save, and before a journal.
import { join } from 'node:path';
import { setImmediate as turn } from 'node:timers/promises';
import * as fc from 'fast-check';
import { batch, pullFrom, saveWith, solveWith, withPayload, workerPool } from 'rearguard';
import { type FileJournalOptions, fileJournal } from 'rearguard/journal';
import { inlineWorker } from 'rearguard/testing';
import {
  bufferCount,
  concat,
  concatAll,
  identity,
  map,
  NEVER,
  type Observable,
  type OperatorFunction,
  pipe,
  range,
  Subject,
  takeUntil,
  tap,
} from 'rxjs';
import { describe, expect, it, onTestFinished } from 'vitest';
import { folder, saving, sql } from '../../../support/journaled.js';
import { all as collect, open } from '../../../support/pools.js';
import { runs, runsMs } from '../../../support/property-runs.js';
import { journaledChunks, STOPPED, saveRows } from '../../../support/resumable-rows.js';
import { waitFor } from '../../../support/wait-for.js';
import { warnings } from '../../../support/warnings.js';

const all = <V>(results$: Observable<V>) => collect(results$.pipe(saving()));
const rows = (first: number, end: number) => Array.from({ length: end - first }, (_, at) => first + at);
const singly = (end: number) => rows(0, end).map((row) => [row]);
const newJournal = () =>
  fileJournal(join(folder(), 'job.journal'), { id: (task) => JSON.stringify(task), replay: 'none' });

it('acknowledges a saved batch, but not the value that has closed it by not fitting', async () => {
  const batches$ = journaledChunks(singly(9)).pipe(batch({ maxWeight: 7, weight: () => 2 }));
  expect(await saveRows(batches$, { badRow: 5 })).toEqual(rows(0, 3));
  expect([await saveRows(batches$), await saveRows(batches$)]).toEqual([rows(3, 9), []]);
});

it('acknowledges a result only when all batches with its rows are saved', async () => {
  const batches$ = journaledChunks([rows(0, 3), rows(3, 9)]).pipe(concatAll(), batch({ count: 2 }));
  expect(await saveRows(batches$, { badRow: 8 })).toEqual(rows(0, 8));
  expect([await saveRows(batches$), await saveRows(batches$)]).toEqual([rows(3, 9), []]);
});

it('acknowledges the batches of each key by themselves', async () => {
  const batches$ = journaledChunks(singly(9)).pipe(concatAll(), batch({ count: 3, key: (row) => row % 2 }));
  expect(await saveRows(batches$, { badRow: 3 })).toEqual([0, 2, 4]);
  expect([await saveRows(batches$), await saveRows(batches$)]).toEqual([[1, 3, 5, 6, 8, 7], []]);
});

it('saves the results around one whose weight throws, and delivers only that one again if its save fails', async () => {
  warnings();
  const job$ = journaledChunks(singly(6));
  const saved: number[] = [];
  const weight = ([row]: number[]): number => (row === 3 ? JSON.parse('') : 1);
  const save = saveWith((some: number[][]) => some.map(weight) && saved.push(...some.flat()), { deadLetters() {} });
  await collect(job$.pipe(batch({ maxWeight: 2, weight }), save));
  expect([saved, await saveRows(job$)]).toEqual([[0, 1, 2, 4, 5], [3]]);
});

it('saves the results before one whose weight is a promise, and delivers that one again', async () => {
  const job$ = journaledChunks(singly(6));
  const weight = ([row]: number[]) => (row === 4 ? turn(1) : 1) as number;
  const batches$ = job$.pipe(batch({ maxWeight: 3, weight }));
  await expect(saveRows(batches$)).rejects.toMatchObject({ name: 'OptionError' });
  expect(await saveRows(job$)).toEqual(rows(4, 6));
});

it('delivers a result again if its weight has unsubscribed', async () => {
  const job$ = journaledChunks(singly(3));
  const stop$ = new Subject<void>();
  function weight(): number {
    stop$.next();
    return 1;
  }
  expect(await saveRows(job$.pipe(batch({ maxWeight: 3, weight }), takeUntil(stop$)))).toEqual([]);
  expect(await saveRows(job$)).toEqual(rows(0, 3));
});

it.each([
  ['drain', rows(0, 5)],
  ['terminate', rows(0, 3)],
] as const)('after %s(), the next run delivers exactly the unsaved results', async (stop, expected) => {
  const journal = newJournal();
  const worker = inlineWorker((row: number) => row);
  const saved: number[] = [];
  const seen = { rows: 0, saves: 0 };
  const pool$ = workerPool({ scheduler: concat(range(0, 5), NEVER), worker, size: 1, journal, onInterrupted() {} });
  const ended = collect(
    pool$.pipe(
      tap(() => seen.rows++),
      batch({ count: 3 }),
      saveWith(async (some) => saved.push(...some)),
      tap(() => seen.saves++),
    ),
  ).catch(String);
  await waitFor(() => expect(seen).toEqual({ rows: 5, saves: 1 }));
  await pool$[stop]();
  await ended;
  expect(saved).toEqual(expected);
  expect(await all(workerPool({ scheduler: rows(0, 8), worker, size: 1, journal }))).toEqual(rows(saved.length, 8));
});

describe('before a pool with a journal', () => {
  type Row = { id: number; seen?: number };
  const byTwos = batch<Row>({ count: 2 });
  const withIds = (...ids: number[]): Row[] => ids.map((id) => ({ id }));
  const rowsOf = (task: Row[] | { rows: Row[] }) => (Array.isArray(task) ? task : task.rows);

  function newJob(
    steps: OperatorFunction<Row, Row[] | { rows: Row[] }> = byTwos,
    options?: Partial<FileJournalOptions>,
  ) {
    const path = join(folder(), 'job.journal');
    /** Returns the batches that the run has executed. */
    async function run(input: Row[], { fails = false, retryFailed = false } = {}): Promise<string> {
      const executed: number[][] = [];
      const worker = inlineWorker((task: Row[] | { rows: Row[] }) => {
        executed.push(rowsOf(task).map(({ id }) => id));
        if (fails) throw STOPPED;
      });
      const journal = fileJournal(path, {
        replay: 'none',
        id: (task) => (rowsOf(task as Row[])[0] as Row).id,
        retryFailed,
        ...options,
      });
      await all(workerPool({ scheduler: pullFrom(input).pipe(steps), worker, size: 1, journal, deadLetters() {} }));
      return executed.join(' ');
    }
    return { run, stored: () => sql(path, "SELECT id || ' ' || status FROM outcomes ORDER BY seq").join() };
  }

  it.each<[string, OperatorFunction<Row, Row[] | { rows: Row[] }>]>([
    ['batch', byTwos],
    ['bufferCount', bufferCount(2)],
    [
      'a batch in an object',
      pipe(
        byTwos,
        map((some) => ({ rows: some })),
      ),
    ],
  ])('executes a batch that has grown, once: %s', async (_, steps) => {
    const { run, stored } = newJob(steps);
    const [short, full] = [withIds(0, 1, 2), withIds(0, 1, 2, 3)];
    expect([await run(short), await run(full), await run(full), await run(short)]).toEqual(['0,1 2', '2,3', '', '']);
    expect(stored()).toBe('0 done,2 done,2+ done');
  });

  it('executes a batch of the same length that has another value', async () => {
    const { run } = newJob();
    await run(withIds(0, 1));
    expect([await run(withIds(0, 2, 1)), await run(withIds(0, 3)), await run(withIds(0, 3))]).toEqual([
      '0,2 1',
      '0,3',
      '',
    ]);
  });

  it('skips a batch whose values were only edited, with skipChangedTasks', async () => {
    const { run } = newJob(byTwos, { skipChangedTasks: true });
    await run(withIds(0, 1));
    expect(await run(withIds(0, 1).map((row) => ({ ...row, seen: 1 })))).toBe('');
  });

  it('replaces a failed short batch with the full one that retries it', async () => {
    const { run, stored } = newJob();
    await run(withIds(0), { fails: true });
    expect([await run(withIds(0, 1), { retryFailed: true }), stored()]).toEqual(['0,1', '0 done']);
  });

  it('executes a redelivered batch that has grown', async () => {
    const { run } = newJob(byTwos, { duplicateIds: 'redelivered' });
    expect([await run(withIds(0)), await run(withIds(0, 1)), await run(withIds(0, 1))]).toEqual(['0', '0,1', '']);
  });

  it('still refuses two batches with the same id', async () => {
    const { run } = newJob(batch({ count: 2, key: (row) => row.seen, maxKeys: 1 }));
    await expect(run([{ id: 0, seen: 1 }, ...withIds(0, 1)])).rejects.toThrow('two tasks have the id "0"');
  });

  /** Runs the same job with each input in turn. Returns the results of each run. */
  async function resultsOf(
    inputs: Row[][],
    options: Partial<FileJournalOptions<Row[]>>,
    {
      ordered = false,
      payload = undefined as ((some: Row[]) => unknown) | undefined,
      path = join(folder(), 'job.journal'),
    } = {},
  ): Promise<string[]> {
    const journal = fileJournal<Row[]>(path, { replay: 'none', id: ([row]) => (row as Row).id, ...options });
    const solver = inlineWorker((task: unknown) => JSON.stringify(task).match(/\d+/g)?.join());
    const worker = payload ? withPayload(solver, payload) : solver;
    const results: string[] = [];
    for (const input of inputs) {
      const job$ = pullFrom(input).pipe(byTwos, solveWith(worker, { size: 1, journal, ordered, deadLetters() {} }));
      results.push((await all(job$)).join(' '));
    }
    return results;
  }

  it.each([true, false])('replaces a replayed batch with the one that has grown: ordered %s', async (ordered) => {
    const warned = warnings();
    const full = withIds(...rows(0, 6));
    const results = await resultsOf([withIds(0, 1, 2), full, full], { replay: 'results' }, { ordered });
    expect([results, warned]).toEqual([['0,1 2', '0,1 2,3 4,5', '0,1 2,3 4,5'], []]);
  });

  it.each([
    ['is shorter', withIds(0, 1), withIds(0), '0'],
    ['has another value', withIds(0, 1), withIds(0, 2), '0,2'],
  ])('replaces a replayed batch with one that %s', async (_, before, after, result) => {
    expect(await resultsOf([before, after, after], { replay: 'results' })).toEqual(['0,1', result, result]);
  });

  it.each([true, false])('replaces the replayed batches whose rows are regrouped: ordered %s', async (ordered) => {
    const regrouped = withIds(0, 1, 2, 3, 4);
    const results = await resultsOf([withIds(1, 2, 3, 4), regrouped, regrouped], { replay: 'results' }, { ordered });
    expect(results).toEqual(['1,2 3,4', '0,1 2,3 4', '0,1 2,3 4']);
  });

  describe('with skipChangedTasks, where the input may lack some rows of a replayed batch', () => {
    const options = { replay: 'results', skipChangedTasks: true } as const;

    it('refuses regrouped rows', async () => {
      await expect(resultsOf([withIds(1, 2), withIds(0, 1)], options)).rejects.toThrow('would count twice');
    });

    it('refuses regrouped rows that have also changed', async () => {
      const edited = [0, 1].map((id) => ({ id, seen: 1 }));
      await expect(resultsOf([withIds(1, 2), edited], options)).rejects.toThrow('would count twice');
    });

    it('keeps all results if the input ends within that batch', async () => {
      expect(await resultsOf([withIds(0, 1, 2, 3), withIds(0, 1, 2), []], options)).toEqual(Array(3).fill('0,1 2,3'));
    });
  });

  it.each([false, true])('takes no row for regrouped that only shares an id: skipChangedTasks %s', async (skips) => {
    const path = join(folder(), 'job.journal');
    const journal = fileJournal<Row[]>(path, {
      id: ([row]) => (row as Row).id,
      replay: 'results',
      skipChangedTasks: skips,
    });
    const sizes$ = pullFrom([0, 0, 1, 1, 2, 2].map((id, seen) => ({ id, seen }))).pipe(
      batch({ count: 3 }),
      solveWith(
        inlineWorker((lines: Row[]) => lines.length),
        { journal, ordered: true },
      ),
    );
    await all(sizes$);
    sql(path, "DELETE FROM outcomes WHERE id = '0'");
    expect(await all(sizes$)).toEqual([3, 3]);
  });

  it('refuses a replaced batch that comes again later, as a first run would', async () => {
    const inputs = [withIds(0), withIds(0, 1, 2, 3, 0)];
    await expect(resultsOf(inputs, { replay: 'results' })).rejects.toThrow('two tasks have the id "0"');
  });

  it.each([true, false])(
    'drops a superseded batch that is stored beside its successor: ordered %s',
    async (ordered) => {
      const path = join(folder(), 'job.journal');
      const full = withIds(0, 1, 2, 3);
      await resultsOf([withIds(0, 1, 2), full], {}, { path });
      expect(sql(path, 'SELECT id FROM outcomes ORDER BY seq').join()).toBe('0,2,2+');
      expect(await resultsOf([full, full], { replay: 'results' }, { ordered, path })).toEqual(['0,1 2,3', '0,1 2,3']);
    },
  );

  it('executes a plain array again that has another length, as behind bufferTime', async () => {
    const { run } = newJob(bufferCount(3));
    await run(withIds(0, 1, 2));
    expect([await run(withIds(0, 1)), await run(withIds(0, 1))]).toEqual(['0,1', '']);
  });

  it.each<Partial<FileJournalOptions>>([{}, { replay: 'results', duplicateIds: 'redelivered' }])(
    'does not replay a superseded batch that is acknowledged, or is of a broker: %o',
    async (options) => {
      expect(await resultsOf([withIds(0), withIds(0, 1)], options, { ordered: true })).toEqual(['0', '0,1']);
    },
  );

  it.each([
    ['an array', (some: Row[]) => some.map(({ id }) => id), '0,1'],
    ['an object', (some: Row[]) => ({ ids: some.map(({ id }) => id) }), '0'],
  ])('executes a batch whose payload has another value: %s', async (_, payload, ofShorter) => {
    const inputs = [withIds(0, 1), withIds(0, 2), withIds(0, 2), withIds(0)];
    const results = await resultsOf(inputs, { duplicateIds: 'redelivered' }, { payload });
    expect(results).toEqual(['0,1', '0,2', '0,2', ofShorter]);
  });

  it('fails a batch whose payload throws, once, instead of skipping it', async () => {
    const path = join(folder(), 'job.journal');
    const payload = (some: Row[]) => some.map(({ id }) => (id === 2 ? JSON.parse('') : id));
    const journal = fileJournal<Row[]>(path, { id: ([row]) => (row as Row).id, duplicateIds: 'redelivered' });
    const solving = solveWith(withPayload(inlineWorker(String), payload), { size: 1, journal, deadLetters() {} });
    for (const last of [1, 2, 2, 3]) await all(pullFrom(withIds(0, last)).pipe(byTwos, solving));
    expect(sql(path, "SELECT id || ' ' || status FROM outcomes ORDER BY seq").join()).toBe('0 done,0+ failed,0++ done');
  });

  it('executes a batch again, once, if id throws for the stored values', async () => {
    class Keyed {
      id = 0;
      key(): number {
        return this.id;
      }
    }
    const keyed = (...ids: number[]) => ids.map((id) => Object.assign(new Keyed(), { id }));
    const inputs = [keyed(0, 1), keyed(0, 1), keyed(0, 2), keyed(0, 2)];
    expect(await resultsOf(inputs, { id: ([row]) => (row as Keyed).key() })).toEqual(['0,1', '', '0,2', '']);
  });

  it('takes no two values without an id for the same', async () => {
    const inputs = [1, 2, 2].map((seen) => [{ id: 0 }, { seen } as Row]);
    expect(await resultsOf(inputs, {})).toEqual(['0,1', '0,2', '']);
  });

  it('looks for a batch in a tuple, but not in a long array', async () => {
    const numbered = (length: number) =>
      all(
        workerPool({
          scheduler: (from) =>
            range(from, 1 - from).pipe(
              batch({ count: 1 }),
              map((some) => [...rows(1, length), some]),
            ),
          worker: inlineWorker((task: unknown[]) => task.length),
          size: 1,
          journal: fileJournal(join(folder(), 'job.journal'), { replay: 'none' }),
        }),
      );
    await expect(numbered(8)).rejects.toThrow('cannot be numbered');
    expect(await numbered(9)).toEqual([9]);
  });

  it('refuses to number batches, but not their values', async () => {
    const numbered = (after: OperatorFunction<number[], unknown>) =>
      all(
        workerPool({
          scheduler: (from) => range(from, 4 - from).pipe(batch({ count: 2 }), after),
          worker: inlineWorker(String),
          size: 1,
          journal: fileJournal(join(folder(), 'job.journal'), { replay: 'none' }),
        }),
      );
    await expect(numbered(identity)).rejects.toThrow('cannot be numbered');
    await expect(numbered(map((some) => ({ some })))).rejects.toThrow('cannot be numbered');
    expect(await numbered(concatAll())).toEqual(['0', '1', '2', '3']);
  });
});

type Step = OperatorFunction<number, number[]>;
type Save = OperatorFunction<number[], unknown>;
const SHAPES: Record<string, (batches: Step, save: Save) => OperatorFunction<number, unknown>> = {
  plain: (batches, save) => pipe(batches, save),
  twice: (batches, save) => pipe(batches, concatAll(), batch({ count: 4 }), save),
  'with keys': (batches, save) =>
    pipe(batches, concatAll(), batch({ count: 4, key: (row) => row % 5, maxKeys: 3 }), save),
};

const anyJob = fc.record({
  /** The number of rows in each result. */
  sizes: fc.array(fc.nat(7), { minLength: 5, maxLength: 20 }),
  count: fc.integer({ min: 1, max: 9 }),
  maxWeight: fc.integer({ min: 1, max: 20 }),
  time: fc.constantFrom(undefined, 1),
  concurrency: fc.integer({ min: 1, max: 3 }),
  /** For each run before the last: which call of the save fails, and whether the job goes on with a dead letter. */
  failures: fc.array(fc.record({ call: fc.nat(8), goesOn: fc.boolean() }), { minLength: 1, maxLength: 2 }),
});

it.each(Object.entries(SHAPES))(
  'loses no row of real threads if saves fail and the job is resumed: %s',
  async (_, shape) => {
    warnings();
    const pool = open();
    onTestFinished(() => pool.terminate());
    await fc.assert(
      fc.asyncProperty(anyJob, async ({ sizes, concurrency, failures, ...limits }) => {
        const chunks = sizes.map((size, task) => rows(10 * task, 10 * task + size));
        const tasks = chunks.map((value, task) => ({ do: 'echo', value, task }));
        const journal = newJournal();
        const saved = new Set<number>();
        async function run(failure?: { call: number; goesOn: boolean }): Promise<number> {
          let calls = 0;
          async function save(some: number[], { signal }: { signal: AbortSignal }): Promise<void> {
            if ((await turn(calls++)) === failure?.call) throw STOPPED;
            if (!signal.aborted) for (const row of some) saved.add(row);
          }
          const saveStage = saveWith(save, { concurrency, deadLetters: failure?.goesOn ? String : undefined });
          const rows$ = pullFrom(tasks).pipe(
            solveWith(pool, { journal }),
            map((chunk) => chunk as number[]),
            concatAll(),
          );
          await collect(rows$.pipe(shape(batch({ ...limits, weight: (row) => row % 7 }), saveStage))).catch((error) =>
            expect(error).toBe(STOPPED),
          );
          await pool.onIdle();
          return calls;
        }
        for (const failure of failures) await run(failure);
        await run();
        expect(saved).toEqual(new Set(chunks.flat()));
        expect(await run()).toBe(0);
      }),
      runs(150),
    );
  },
  runsMs(120_000),
);
