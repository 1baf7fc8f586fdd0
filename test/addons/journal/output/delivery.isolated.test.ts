import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { setImmediate as turn } from 'node:timers/promises';
import {
  createPool,
  mapAsync,
  type Pool,
  pullFrom,
  type SolveOptions,
  saveWith,
  solveWith,
  workerPool,
} from 'rearguard';
import { fileJournal, readJournal } from 'rearguard/journal';
import { inlineWorker, type Solve } from 'rearguard/testing';
import {
  bufferCount,
  concatAll,
  defer,
  filter,
  from,
  lastValueFrom,
  type MonoTypeOperatorFunction,
  NEVER,
  type Observable,
  type OperatorFunction,
  of,
  pipe,
  retry,
  Subject,
  take,
  takeUntil,
  tap,
  toArray,
} from 'rxjs';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { acknowledged, copyJournal, folder, saving } from '../../../support/journaled.js';
import { expectNothingLeftBehind } from '../../../support/leaks.js';
import { stuck } from '../../../support/pipes.js';
import { saveRows } from '../../../support/resumable-rows.js';
import { iterateOn, solveOn } from '../../../support/solve-on.js';
import { useBatchesOf } from '../../../support/stream-tuning.js';
import { waitUntil } from '../../../support/wait-for.js';
import { warnings } from '../../../support/warnings.js';

expectNothingLeftBehind();

const TASKS = [...Array(40).keys()];
const sorted = (values: number[]) => values.toSorted((a, b) => a - b);
const end = (values$: Observable<unknown>) => lastValueFrom(values$, { defaultValue: undefined });

type Options = SolveOptions<number, number>;
type Save = (result: number) => Promise<unknown>;

/** A job whose journal can be read as the next run would find it. */
function job(solve: Solve<number, number> = (task) => task, given: Options = {}, pool = open(solve)) {
  const path = join(folder(), 'job.journal');
  const options = { ...given, journal: fileJournal(path, { id: String, replay: 'none' }) };
  const next = (journal = options.journal) =>
    lastValueFrom(solveOn(pool, TASKS, { ...options, journal }).pipe(saving(), toArray()));
  const allStored = () => waitUntil(async () => (await readJournal(path).summary()).done === TASKS.length);
  /**
   * Waits until the first `count` results are acknowledged. Returns what the next run would deliver after a kill at
   * that point.
   */
  const afterKill = async (count: number) => {
    await waitUntil(() => acknowledged(path) === count);
    copyJournal(path, `${path}.copy`);
    return sorted(await next(fileJournal(`${path}.copy`, { id: String, replay: 'none' })));
  };
  return { pool, path, options, next, allStored, afterKill };
}

function open(solve: Solve<number, number>): Pool<number, number> {
  return createPool(inlineWorker(solve), { size: 1 });
}

async function readAll(values: AsyncIterable<unknown>): Promise<void> {
  for await (const value of values) await turn(value);
}

type Results = Observable<number>;

/** Each consumer saves one result at a time, in order of arrival. */
const WAYS: Record<string, (results$: Results, save: Save, pool: Pool<number, number>) => Promise<unknown>> = {
  saveWith: (results$, save) => end(results$.pipe(saveWith(save))),
  'saveWith and a loop': (results$, save) => readAll(pullFrom(results$.pipe(saveWith(save)))),
  'saveWith and a web stream': (results$, save) =>
    readAll(ReadableStream.from(pullFrom(results$.pipe(saveWith(save))))),
  'mapAsync and saveWith': (results$, save) =>
    end(results$.pipe(mapAsync(Number, { concurrency: 4, ordered: true }), saveWith(save))),
  'saveWith twice': (results$, save) =>
    end(results$.pipe(saveWith(Number, { concurrency: 4, ordered: true }), saveWith(save))),
  'the first of two saveWith': (results$, save) => end(results$.pipe(saveWith(save), saving())),
  'pullFrom and saveWith': (results$, save) => end(pullFrom(results$).pipe(saveWith(save))),
  'a second pool and saveWith': (results$, save, pool) =>
    end(results$.pipe(solveWith(pool, { ordered: true }), saveWith(save))),
  'a second pool with processResult': (results$, save, pool) =>
    end(results$.pipe(solveWith(pool, { processResult: save, processConcurrency: 1 }), saving())),
  'a second journal and saveWith': (results$, save, pool) =>
    end(results$.pipe(solveWith(pool, job(undefined, {}, pool).options), saveWith(save))),
  'a pool inside mapAsync': (results$, save) =>
    end(
      from([0]).pipe(
        mapAsync(() => results$),
        saveWith(save),
      ),
    ),
};

describe.each(Object.entries(WAYS))('with %s', (_, consume) => {
  it('a finished job delivers nothing more', async () => {
    const { pool, path, options, next } = job();
    const saved: number[] = [];
    await consume(solveOn(pool, TASKS, options), async (result) => saved.push(await turn(result)), pool);
    expect([saved, existsSync(`${path}.lock`), await next()]).toEqual([TASKS, false, []]);
    await pool.close();
  });

  it('a kill loses no result that is being saved', async () => {
    const { pool, options, allStored, afterKill } = job(undefined, { ordered: true });
    let left: number[] = [];
    const save: Save = async (result) => {
      if (result === 0) await allStored();
      if (result === 30) left = await afterKill(30);
    };
    await consume(solveOn(pool, TASKS, options), save, pool);
    expect(left).toEqual(TASKS.slice(30));
    await pool.close();
  });

  it.each([3, 39])('the next run continues with result %i if saving it throws', async (bad) => {
    const { pool, path, options, next } = job();
    const save: Save = async (result) => {
      if ((await turn(result)) === bad) throw new Error('no room');
    };
    await expect(consume(solveOn(pool, TASKS, options), save, pool)).rejects.toThrow('no room');
    await waitUntil(() => !existsSync(`${path}.lock`));
    expect(sorted(await next())).toEqual(TASKS.slice(bad));
    await pool.close();
  });
});

it('a second pool acknowledges an input after its streamed results and child tasks, but no dead letter', async () => {
  warnings();
  const { pool, options, next } = job();
  const second = inlineWorker<number, number>(function* (task, { enqueue }) {
    if (task === 1) throw new Error('broken');
    if (task === 2) enqueue(102);
    if (task === 3) yield* [3, 103];
    else if (task > 4) yield task;
  });
  const never = stuck<number>();
  const save = saveWith((result: number) => (result > 100 ? never.pass(result) : turn(result)), { concurrency: 3 });
  await end(
    solveOn(pool, TASKS, options).pipe(solveWith(second, { size: 1, deadLetters: { next() {} } }), save, take(36)),
  );
  expect(sorted(await next())).toEqual([1, 2, 3]);
  await pool.close();
});

describe('a dead letter after the pool', () => {
  const deadLetters = () => undefined;
  const unsaved = (count: number) => [
    expect.stringContaining(`did not save ${count} of its results`),
    expect.objectContaining({ code: 'REARGUARD_UNSAVED_RESULTS' }),
  ];
  /** Fails for the given results, and for a batch that has one of them. */
  const failFor =
    (...bad: number[]) =>
    async <V>(value: V): Promise<V> => {
      if ([await turn(value)].flat().some((result) => bad.includes(result as number))) throw new Error('unavailable');
      return value;
    };

  const STAGES: Record<string, <V>(save: (value: V) => Promise<V>) => OperatorFunction<V, unknown>> = {
    saveWith: (save) => saveWith(save, { concurrency: 4, retry: { count: 1, delay: 0 }, deadLetters }),
    'an ordered saveWith': (save) => saveWith(save, { concurrency: 4, ordered: true, deadLetters }),
    mapAsync: (save) => pipe(mapAsync(save, { concurrency: 4, deadLetters }), saving()),
    'a pool with deadLetters': (save) => pipe(solveWith(inlineWorker(save), { size: 2, deadLetters }), saving()),
    'an ordered pool': (save) => pipe(solveWith(inlineWorker(save), { size: 2, ordered: true, deadLetters }), saving()),
    'a pool with onOutcome': (save) => pipe(solveWith(inlineWorker(save), { size: 2, onOutcome() {} }), saving()),
  };

  describe.each(Object.entries(STAGES))('in %s', (_, stage) => {
    it('is delivered again without being solved, after one warning with the count', async () => {
      const warned = warnings();
      const solve = vi.fn((task: number) => task);
      const { pool, path, options, next } = job(solve);
      await end(solveOn(pool, TASKS, options).pipe(stage(failFor(3, 39))));
      expect(warned).toEqual([unsaved(2)]);
      expect(warned[0]?.[0]).toContain(`${path}. To save them, run the job again`);
      expect([await next(), await next()]).toEqual([[3, 39], []]);
      expect([solve.mock.calls.length, warned.length]).toEqual([TASKS.length, 1]);
      await pool.close();
    });

    it('takes its batch with it, and the results that were filtered out just before', async () => {
      const warned = warnings();
      const { pool, options, next } = job();
      const odd$ = solveOn(pool, TASKS, options).pipe(filter((result) => result % 2 === 1));
      await end(odd$.pipe(bufferCount(2), stage(failFor(5))));
      expect([await next(), warned]).toEqual([[4, 5, 6, 7], [unsaved(4)]]);
      await pool.close();
    });

    it("stays unacknowledged with replay: 'results'", async () => {
      const warned = warnings();
      const { pool, path, next } = job();
      const journal = fileJournal(path, { id: String, replay: 'results' });
      for (const _ of [1, 2]) await end(solveOn(pool, TASKS, { journal }).pipe(stage(failFor(3))));
      expect([await next(), warned]).toEqual([[3], [unsaved(1), unsaved(1)]]);
      await pool.close();
    });
  });

  it('keeps the input of a failed child task or stream, whose other results are still saved', async () => {
    const warned = warnings();
    const { pool, options, next } = job();
    const second = inlineWorker<number, number>(function* (task, { enqueue }) {
      if (task === 2) for (const child of [100, 102]) enqueue(child);
      if (task === 4) enqueue(104);
      if (task === 100) throw new Error('broken');
      yield task;
      if (task === 6) throw new Error('broken');
    });
    const saved: number[] = [];
    const save = saveWith(async (result: number) => saved.push(await turn(result)));
    await end(solveOn(pool, TASKS, options).pipe(solveWith(second, { size: 1, deadLetters }), save));
    expect(sorted(saved)).toEqual([...TASKS, 102, 104]);
    expect([await next(), warned]).toEqual([[2, 6], [unsaved(2)]]);
    await pool.close();
  });

  it('is not made of a save that succeeds in a retry, or whose error is caught', async () => {
    const warned = warnings();
    const { pool, options, next } = job();
    const save = saveWith((result: number, { attempt }) => (attempt === 1 ? failFor(3)(result) : result), {
      retry: { count: 1, delay: 0 },
      deadLetters,
    });
    const giveUp = saveWith((result: number) => failFor(5)(result).catch(() => undefined), { deadLetters });
    await end(solveOn(pool, TASKS, options).pipe(save, giveUp));
    expect([await next(), warned]).toEqual([[], []]);
    await pool.close();
  });

  it.each([false, true])('is not made of the last save before take, with a retry: %s', async (isRetried) => {
    const { pool, options, next } = job();
    const save = saveWith((result: number, { attempt }) => failFor(isRetried && attempt === 1 ? 4 : -1)(result), {
      retry: { count: 1, delay: 0 },
      timeout: 60_000,
      rate: { limit: 1_000, interval: 1_000 },
      deadLetters,
    });
    await end(solveOn(pool, TASKS, options).pipe(save, take(5)));
    expect(sorted(await next())).toEqual(TASKS.slice(5));
    await pool.close();
  });

  it.each(Object.entries(STAGES))('counts as done inside the callback of another stage: %s', async (_, stage) => {
    const warned = warnings();
    const { pool, options, next } = job();
    const save = saveWith((batch: number[]) => from(batch).pipe(stage(failFor(3))));
    await end(solveOn(pool, TASKS, options).pipe(bufferCount(20), save));
    expect([await next(), warned]).toEqual([[], []]);
    await pool.close();
  });

  it('of a pool with its own journal stays in the first journal until a run has retryFailed', async () => {
    const warned = warnings();
    const { pool, options, next } = job();
    const path = join(folder(), 'second.journal');
    const run = (save: (result: number) => Promise<number>, retryFailed = false) => {
      const journal = fileJournal(path, { id: String, job: 'second', retryFailed, replay: 'none' });
      const second = solveWith(inlineWorker(save), { size: 1, deadLetters, journal });
      return lastValueFrom(solveOn(pool, TASKS, options).pipe(second, saving(), toArray()));
    };
    await run(failFor(3));
    expect(warned[0]?.[0]).toContain('its own journal, first set retryFailed: true on that journal');
    expect([await run(failFor()), warned]).toEqual([[], [unsaved(1), unsaved(1)]]);
    expect([await run(failFor(), true), await next(), warned.length]).toEqual([[3], [], 2]);
    await pool.close();
  });
});

describe.each(['drop-oldest', 'drop-newest'] as const)('if the next pool has the overflow strategy %s', (strategy) => {
  /** Runs a job whose results overflow the input of a second pool. */
  async function overflowing(save: Save) {
    const { pool, options, next } = job();
    await using second = open((task) => task);
    second.pause();
    const dropped: number[] = [];
    const results$ = solveOn(pool, TASKS, options).pipe(tap({ complete: () => second.resume() }));
    const input$ = pullFrom(results$, { overflow: { strategy, limit: 2 }, onDropped: (task) => dropped.push(task) });
    const error = await end(input$.pipe(solveWith(second), saveWith(save))).catch(String);
    const again = await next();
    await pool.close();
    expect(dropped.length).toBeGreaterThan(0);
    return { error, again, dropped };
  }

  it('exactly the results that it drops are delivered again', async () => {
    const { error, again, dropped } = await overflowing(async () => undefined);
    expect([error, again]).toEqual([undefined, dropped]);
  });

  it('the results that it keeps are delivered again too, if their save fails', async () => {
    const { error, again, dropped } = await overflowing(() => Promise.reject(new Error('no room')));
    expect(dropped.length).toBeLessThan(TASKS.length);
    expect([error, again]).toEqual(['Error: no room', TASKS]);
  });
});

it('saves that finish out of order are acknowledged individually', async () => {
  const { pool, options, next } = job();
  const never = stuck<number>();
  const save = saveWith((result: number) => (result % 10 === 5 ? never.pass(result) : turn(result)), {
    concurrency: 5,
  });
  await end(solveOn(pool, TASKS, options).pipe(save, take(36)));
  expect(sorted(await next())).toEqual([5, 15, 25, 35]);
  await pool.close();
});

it('buffered results are acknowledged with their batch, and filtered results with the next one', async () => {
  const worker = inlineWorker((task: number) => task);
  const { pool, options, next } = job(undefined, {}, createPool(worker, { size: 1, queueCapacity: 1 }));
  const run = (bad?: number) =>
    end(
      solveOn(pool, TASKS, options).pipe(
        filter((result) => result % 2 === 0),
        bufferCount(6),
        saveWith(async (batch) => {
          if ((await turn(batch)).includes(bad as number)) throw new Error('no room');
          saved.push(...batch);
        }),
      ),
    );
  const saved: number[] = [];
  await expect(run(14)).rejects.toThrow('no room');
  await expect(run(38)).rejects.toThrow('no room');
  await run();
  expect([saved, await next()]).toEqual([TASKS.filter((task) => task % 2 === 0), []]);
  await pool.close();
});

describe('a graceful shutdown of a downstream pool acknowledges no result that it discards', () => {
  const batches: MonoTypeOperatorFunction<number> = pipe(bufferCount(7), concatAll());
  const hold = (result: number) => (result < 7 ? of(result) : NEVER);

  it.each<[string, MonoTypeOperatorFunction<number>, 'finish' | 'cancel']>([
    ['a buffer that is flushed', batches, 'finish'],
    ['a buffer that is flushed into cancelledTasks', batches, 'cancel'],
    ['a buffer inside defer', (results$) => defer(() => results$.pipe(batches)), 'finish'],
    ['a buffer inside pullFrom', (results$) => pullFrom(results$.pipe(batches)), 'finish'],
    ['the calls of mapAsync', mapAsync(hold, { concurrency: 2 }), 'cancel'],
  ])('%s', async (_, between, waiting) => {
    const gate = stuck<number>();
    const { pool, options, next } = job((task) => (task < 10 ? task : gate.pass(task)), { ordered: true });
    const downstream = open((result) => result);
    const [emitted, saved]: [number[], number[]] = [[], []];
    const results$ = solveOn(pool, TASKS, { ...options, onInterrupted() {} }).pipe(
      tap((result) => emitted.push(result)),
    );
    const run = results$
      .pipe(between, solveWith(downstream, { onInterrupted() {} }), saving())
      .forEach((result) => void saved.push(result));
    await waitUntil(() => emitted.length >= 9 && saved.length === 7);
    const closed = downstream.close({ waiting });
    gate.release();
    await Promise.all([run, closed]);
    expect(sorted([...new Set([...saved, ...(await next())])])).toEqual(TASKS);
    await pool.close();
  });
});

it('a streaming task is acknowledged with its last result', async () => {
  const { pool, options, next } = job(function* (task: number) {
    yield* [task, task + 0.5];
  } as never);
  await saveRows(solveOn(pool, TASKS, { ...options, ordered: true }), { badRow: 38.5 });
  expect(sorted(await next())).toEqual([38, 38.5, 39, 39.5]);
  await pool.close();
});

it('each result of a batch is acknowledged individually', async () => {
  useBatchesOf(8);
  const pool = createPool<number, number>(
    inlineWorker((task: number) => task),
    {
      size: 1,
    },
  );
  const { options, next } = job(undefined, { ordered: true }, pool);
  await saveRows(solveOn(pool, TASKS, options), { badRow: 11 });
  expect(await next()).toEqual(TASKS.slice(11));
  await pool.close();
});

it.each(['next', 'error'] as const)('a job that takeUntil ends with %s unlocks the journal', async (signal) => {
  const { pool, path, options, next, allStored } = job(undefined, { ordered: true });
  const stop$ = new Subject<unknown>();
  const saved: number[] = [];
  async function save(result: number): Promise<void> {
    // The other results wait for the save by the time that the job is stopped.
    if (result === 0) await allStored();
    saved.push(result);
    if (result === 5) stop$[signal]('stop');
  }
  const saveAll = () => end(solveOn(pool, TASKS, options).pipe(takeUntil(stop$), saveWith(save)));
  await saveAll().catch((thrown) => expect(thrown).toBe('stop'));
  await waitUntil(() => !existsSync(`${path}.lock`));
  expect([...saved, ...(await next())]).toEqual(TASKS);
  await pool.close();
});

it('the next run does not wait for an abandoned iterator', async () => {
  const { pool, path, options, allStored } = job();
  const results = iterateOn(pool, TASKS, { journal: fileJournal(path, { id: String, replay: 'results' }) });
  await results.next();
  await results.next();
  await allStored();
  await pool.close();
  const other = open((task) => task);
  expect(await lastValueFrom(solveOn(other, TASKS, options).pipe(saving(), toArray()))).toEqual(TASKS.slice(2));
  await other.close();
});

it('resumes when retry() resubscribes during the emission of a result', async () => {
  const { pool, options } = job();
  const saved = new Set<number>();
  let calls = 0;
  const save = (result: number) => {
    if (++calls === 10) throw new Error('the database is busy');
    saved.add(result);
  };
  await end(solveOn(pool, TASKS, options).pipe(saveWith(save), retry(1)));
  expect(sorted([...saved])).toEqual(TASKS);
  await pool.close();
});

it('delivers a dead letter again if its handler has failed', async () => {
  const journal = fileJournal(join(folder(), 'job.journal'), { id: String, replay: 'none' });
  const worker = inlineWorker((_: number) => Promise.reject(new Error('broken')));
  const run = (deadLetters: () => unknown) =>
    lastValueFrom(workerPool({ scheduler: [0], worker, size: 1, journal, deadLetters }), { defaultValue: 0 });
  await expect(run(() => Promise.reject(new Error('no room')))).rejects.toThrow('no room');
  const deadLetters = vi.fn();
  await run(deadLetters);
  expect(deadLetters).toHaveBeenCalledOnce();
});

it('reports the pushed tasks that wait behind a replay when its pool closes', async () => {
  const pool = createPool(inlineWorker(Number), { size: 1, queueCapacity: 8 });
  // The second input is only a part of the job.
  const journal = fileJournal(join(folder(), 'job.journal'), { id: String, replay: 'results', skipChangedTasks: true });
  await end(solveOn(pool, TASKS, { journal }));
  // Tasks that wait for the end of a time slice are finished instead.
  const clock = vi.spyOn(Date, 'now').mockReturnValue(Date.now());
  onTestFinished(() => clock.mockRestore());
  const [seen, pushed] = [[] as unknown[], [...TASKS.slice(0, 13), 100]];
  await end(
    from(pushed).pipe(
      solveWith(pool, { journal, ordered: true, onInterrupted: ({ cancelledTasks }) => seen.push(...cancelledTasks) }),
      saveWith(async (result) => {
        if (seen.push(await turn(result)) === 2) void pool.close();
      }),
    ),
  );
  await pool.close();
  expect(seen).toEqual(expect.arrayContaining(pushed));
});
