// biome-ignore-all assist/source/organizeImports: the clock has to be replaced before the library is loaded.
import { countWork, work } from '../fixtures/work-clock.mjs';
import { AsyncLocalStorage } from 'node:async_hooks';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { createPool, mapAsync, type Pool, pullFrom, saveWith, solveWith, workerPool } from 'rearguard';
import { saving } from '../support/journaled.js';
import { fileJournal } from 'rearguard/journal';
import { concatMap, map, NEVER, Subject, tap } from 'rxjs';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { all, typedFixture, until } from '../support/pools.js';
import { temporaryFolder } from '../support/programs.js';

type RowPool = Pool<number | number[], number>;

const worker = typedFixture<number | number[], number>('rows.worker.mjs');
const ROWS = [...Array(1_000).keys()];
/** Two slices of 4 ms, and the few callbacks that are under way when they end. */
const LIMIT = 12;

function* slowRows() {
  for (const row of ROWS) yield work(row);
}

async function* slowAsyncRows() {
  yield* slowRows();
}

function open(): RowPool {
  const pool = createPool(worker, { size: 1 });
  onTestFinished(() => pool.terminate());
  return pool;
}

async function expectSlices(job: () => Promise<unknown>, total = ROWS.length, limit = LIMIT): Promise<void> {
  const counted = await countWork(job);
  expect(counted.total).toBe(total);
  expect(counted.mostPerTurn).toBeLessThanOrEqual(limit);
}

const SHAPES = {
  'a subscriber': (pool) => pullFrom(ROWS).pipe(solveWith(pool)).forEach(work),
  processResult: (pool) => all(pullFrom(ROWS).pipe(solveWith(pool, { processResult: work }))),
  onOutcome: (pool) => all(pullFrom(ROWS).pipe(solveWith(pool, { onOutcome: (outcome) => void work(outcome) }))),
  mapAsync: (pool) =>
    all(
      pullFrom(ROWS).pipe(
        solveWith(pool),
        mapAsync(async (row) => work(await row)),
      ),
    ),
  'the subscriber of a generator': (pool) => pullFrom([ROWS]).pipe(solveWith(pool)).forEach(work),
  'concurrent calls': (pool) => Promise.all(ROWS.map(async (row) => work(await pool.run(row)))),
  'a generator of tasks': (pool) => all(pullFrom(slowRows()).pipe(solveWith(pool))),
  'an async generator of tasks': (pool) => all(pullFrom(slowAsyncRows()).pipe(solveWith(pool))),
  'map before the pool': (pool) => all(pullFrom(ROWS).pipe(map(work), solveWith(pool))),
} satisfies Record<string, (pool: RowPool) => Promise<unknown>>;

describe.each(['thread', 'process'] as const)('with a worker %s, the event loop turns', (isolation) => {
  let pool: RowPool;
  beforeAll(() => {
    pool = createPool(worker, { size: 2, isolation });
  });
  afterAll(() => pool.close());

  it.each(Object.entries(SHAPES))('during the work of %s', (_, job) => expectSlices(() => job(pool)));

  it('during the work of for await', () =>
    expectSlices(async () => {
      for await (const row of workerPool({ scheduler: ROWS, worker, size: 1, isolation })) work(row);
    }));
});

describe('several pools', () => {
  it.each(['a subscriber', 'a generator of tasks', 'map before the pool'] as const)(
    'share one slice for %s',
    async (shape) => {
      const pools = Array.from({ length: 5 }, open);
      await Promise.all(pools.map((pool) => pool.run(0)));
      // A source that is asked for tasks gives at least one.
      await expectSlices(() => Promise.all(pools.map((pool) => SHAPES[shape](pool))), 5 * ROWS.length, LIMIT + 5);
    },
  );

  it('deliver in the async context of their subscribers', async () => {
    const storage = new AsyncLocalStorage<string>();
    const stores$ = () =>
      pullFrom(ROWS).pipe(
        solveWith(open()),
        map(() => work(storage.getStore())),
      );
    const seen = await Promise.all(['a', 'b'].map((name) => storage.run(name, () => all(stores$()))));
    expect(seen.map((names) => [...new Set(names)])).toEqual([['a'], ['b']]);
  });
});

describe('beside a busy job, another job gets whole slices', () => {
  type Job = (pool: RowPool, rows: number[], each: (row: number) => number) => Promise<unknown>;
  async function* read(rows: number[], each: (row: number) => number) {
    for (const row of rows) yield each(row);
  }
  const JOBS = Object.entries<Job>({
    'a subscriber': (pool, rows, each) => pullFrom(rows).pipe(solveWith(pool)).forEach(each),
    calls: (pool, rows, each) => Promise.all(rows.map((row) => pool.run(row).then(each))),
    'for await': async (pool, rows, each) => {
      for await (const row of pullFrom(pullFrom(rows).pipe(solveWith(pool)))) each(row);
    },
    mapAsync: (pool, rows, each) =>
      all(
        pullFrom(rows).pipe(
          solveWith(pool),
          mapAsync(async (row) => each(await row)),
        ),
      ),
    processResult: (pool, rows, each) =>
      all(pullFrom(rows).pipe(solveWith(pool, { processResult: async (row) => each(await row) }))),
    'a Node stream': (pool, rows, each) => all(pullFrom(Readable.from(read(rows, each))).pipe(solveWith(pool))),
  });
  const PAIRS = JOBS.flatMap(([busyName, busy]) => JOBS.map(([name, light]) => ({ busyName, busy, name, light })));

  describe.each(['another pool', 'the same pool'])('on %s', (where) => {
    let pools: [RowPool, RowPool];
    beforeAll(() => {
      const pool = createPool(worker, { size: 1 });
      pools = [pool, where === 'the same pool' ? pool : createPool(worker, { size: 1 })];
    });
    afterAll(() => Promise.all(pools.map((pool) => pool.close())));

    it.each(PAIRS)('$name beside $busyName', async ({ busy, light }) => {
      // Only the busy job advances the clock, so each distinct time is one turn of the light job.
      const turns = new Set<number>();
      let lightJob: Promise<unknown> | undefined;
      let isDone = false;
      const note = (row: number): number => turns.add(performance.now()) && row;
      while (!isDone) {
        await busy(pools[0], ROWS, (row) => {
          if (row === 100) lightJob ??= light(pools[1], ROWS, note).finally(() => (isDone = true));
          return isDone ? row : work(row);
        });
      }
      await lightJob;
      expect(turns.size).toBeLessThan(ROWS.length / 5);
    });
  });
});

describe('results that wait for a slice are saved before the error of', () => {
  const broken = new Error('broken');
  const fail = (): never => {
    throw broken;
  };
  it.each(
    Object.entries({
      onOutcome: { onOutcome: ({ status }: { status: string }) => status === 'failed' && fail() },
      'an async onOutcome': { onOutcome: async ({ status }: { status: string }) => status === 'failed' && fail() },
      deadLetters: { deadLetters: fail },
      retry: { retry: { count: 1, delay: fail } },
    }),
  )('%s', async (_, options) => {
    const saved: number[] = [];
    const processResult = (row: number) => saved.push(work(row));
    const pool$ = workerPool({ scheduler: [...ROWS, -1], worker, size: 1, processResult, ...options });
    await expect(all(pool$)).rejects.toThrow('broken');
    expect(saved).toEqual(ROWS);
  });
});

describe('a result that onOutcome has acknowledged is emitted before the error of', () => {
  it.each([
    ['processResult', false],
    ['processResult', true],
    ['onOutcome', false],
    ['onOutcome', true],
  ])('%s, with ordered: %s', async (broken, ordered) => {
    const pass = (callback: string, row: number): number => {
      if (callback === broken && row === ROWS.at(-1)) throw new Error('broken');
      return row;
    };
    const emitted: number[] = [];
    const pool$ = workerPool({
      scheduler: ROWS,
      worker,
      size: 1,
      ordered,
      processConcurrency: 4,
      processResult: (row: number) => pass('processResult', row),
      onOutcome: ({ task }) => nextTurn(pass('onOutcome', task)),
    });
    await expect(pool$.forEach((row) => void emitted.push(work(row)))).rejects.toThrow('broken');
    expect(emitted).toEqual(ROWS.slice(0, -1));
  });
});

describe('a journal', () => {
  const job = (path: string, ordered: boolean) =>
    workerPool({
      scheduler: ROWS,
      worker,
      size: 1,
      ordered,
      journal: fileJournal(path, { id: String, replay: 'results' }),
    });

  it.each([false, true])('stores and replays in slices (ordered: %s)', async (ordered) => {
    const path = join(temporaryFolder(), 'journal');
    await expectSlices(() => job(path, ordered).forEach(work));
    await expectSlices(() => job(path, ordered).forEach(work));
  });

  /** Looking up a task takes time, so tasks wait between their source and the pool. */
  const slowJournal = () =>
    fileJournal(join(temporaryFolder(), 'journal'), { id: (row) => String(work(row)), replay: 'none' });

  it.each([false, true])('finishes the pushed tasks when its pool closes (complete: %s)', async (isComplete) => {
    const [pool, rows$, onInterrupted] = [open(), new Subject<number>(), vi.fn()];
    const results = all(rows$.pipe(solveWith(pool, { journal: slowJournal(), onInterrupted }), saving()));
    for (const row of ROWS) rows$.next(row);
    if (isComplete) rows$.complete();
    await pool.close();
    expect(await results).toEqual(ROWS);
    expect(onInterrupted).toHaveBeenCalledTimes(isComplete ? 0 : 1);
  });

  it('delivers the results that wait for a slice before an error', async () => {
    const seen: number[] = [];
    const scheduler = [...ROWS, -1];
    const journal = fileJournal(join(temporaryFolder(), 'journal'), { id: String, replay: 'none' });
    const pool$ = workerPool({ scheduler, worker, size: 1, ordered: true, journal });
    await expect(all(pool$.pipe(saveWith((row) => seen.push(work(row)))))).rejects.toThrow('negative');
    expect(seen).toEqual(ROWS);
  });
});

it('fake timers hold no result back', async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const pool = open();
  expect(await all(pullFrom(slowRows()).pipe(solveWith(pool, { ordered: true }), tap(work)))).toEqual(ROWS);
  expect(await SHAPES['concurrent calls'](pool)).toEqual(ROWS);
});

it('results keep their order when a message overtakes those that wait for a slice', async () => {
  const pool = open();
  const otherStream = new Subject<number>().pipe(solveWith(pool)).subscribe();
  const rows = await all(
    pullFrom(ROWS).pipe(
      solveWith(pool, { ordered: true }),
      map(work),
      mapAsync((row) => row),
    ),
  );
  otherStream.unsubscribe();
  expect(rows).toEqual(ROWS);
});

it('no buffered result arrives after the turn of an abort', async () => {
  const pool = open();
  const controller = new AbortController();
  const seen = vi.fn(work<number>);
  const job = all(
    pullFrom(ROWS).pipe(
      solveWith(pool, { signal: controller.signal }),
      map(seen),
      concatMap(() => NEVER),
    ),
  );
  await until(pool.status$, ({ done }) => done === ROWS.length);
  controller.abort(new Error('enough'));
  const countAtAbort = seen.mock.calls.length;
  await expect(job).rejects.toThrow('enough');
  expect(seen).toHaveBeenCalledTimes(countAtAbort);
});
