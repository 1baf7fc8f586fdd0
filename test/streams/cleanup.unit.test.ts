import { createPool, mapAsync, type Pool, pullFrom, solveWith, workerPool } from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import {
  filter,
  finalize,
  firstValueFrom,
  groupBy,
  identity,
  lastValueFrom,
  merge,
  mergeMap,
  type Observable,
  type OperatorFunction,
  pipe,
  takeUntil,
  timer,
} from 'rxjs';
import { describe, expect, it } from 'vitest';
import { fakeTimeForEach, pass, passUntil, settle, wait } from '../support/fake-time.js';
import { collect, counted } from '../support/pipes.js';
import { all } from '../support/pools.js';
import { iterateOn } from '../support/solve-on.js';
import { reportsUnhandled } from '../support/unhandled.js';
import { warnings } from '../support/warnings.js';

fakeTimeForEach();

const throws = (message: string) => (): never => {
  throw new Error(message);
};
const warning = (code: string, text: string) => [expect.stringContaining(text), expect.objectContaining({ code })];

const echo = inlineWorker((n: number) => wait(10).then(() => n));
const failing = inlineWorker<number, number>(throws('bad row'));
const unflushed = inlineWorker((n: number) => n, { teardown: throws('disk full') });

/** An endless source, whose cleanup takes a second. */
async function* rowsUntil(cleanUp: () => void) {
  try {
    for (;;) yield await wait(1).then(() => 1);
  } finally {
    await wait(1_000);
    cleanUp();
  }
}

it.each([
  ['completes', echo],
  ['fails', failing],
])('a pool closes although a finalize throws when its stream %s', async (_, worker) => {
  const unhandled = reportsUnhandled();
  const pool = createPool(worker, { size: 1 });
  await passUntil(lastValueFrom(pullFrom([1]).pipe(solveWith(pool), finalize(throws('not empty')))).catch(String));
  await passUntil(pool.close());
  expect(String(await passUntil(unhandled(1)))).toContain('not empty');
});

it('a loop can be left while its scheduler is being opened', async () => {
  const pool = createPool(echo, { size: 1 });
  let left: Promise<unknown> | undefined;
  const loop: AsyncIterator<number> = iterateOn(pool, () => {
    left = loop.return?.();
    return [1];
  });
  const steps = await passUntil(Promise.all([loop.next(), left]));
  expect(steps).toMatchObject([{ done: true }, { done: true }]);
  await passUntil(pool.close());
});

describe('a failed teardown', () => {
  it('causes one warning while its pool is open, and then fails close()', async () => {
    const warned = warnings();
    const pool = createPool(unflushed, { size: 1, recycle: { maxTasks: 1 } });
    for (const task of [1, 2, 3]) await passUntil(pool.run(task));
    expect(warned).toEqual([warning('REARGUARD_TEARDOWN_FAILED', 'disk full')]);
    await expect(passUntil(pool.close())).rejects.toMatchObject({ cause: { message: 'disk full' } });
  });

  it('causes a warning if the last subscriber has left', async () => {
    const warned = warnings();
    await passUntil(firstValueFrom(workerPool({ scheduler: [1], worker: unflushed })));
    await settle();
    expect(warned).toEqual([warning('REARGUARD_UNREPORTED_ERROR', 'disk full')]);
  });

  it('causes a warning only if an earlier error hides it', async () => {
    const warned = warnings();
    await expect(passUntil(all(workerPool({ scheduler: [1], worker: unflushed })))).rejects.toThrow('disk full');
    expect(warned).toEqual([]);
    function* scheduler() {
      yield 1;
      throw new Error('connection lost');
    }
    await expect(passUntil(all(workerPool({ scheduler, worker: unflushed })))).rejects.toThrow('connection lost');
    expect(warned).toEqual([warning('REARGUARD_UNREPORTED_ERROR', 'disk full')]);
  });
});

describe("a scheduler's failed cleanup", () => {
  it('causes a warning if a failed task hides it', async () => {
    const warned = warnings();
    const job = all(workerPool({ scheduler: rowsUntil(throws('no rollback')), worker: failing }));
    await expect(passUntil(job)).rejects.toThrow('bad row');
    expect(warned).toEqual([warning('REARGUARD_SCHEDULER_CLEANUP_FAILED', 'no rollback')]);
  });

  it('is the error of a run that was drained', async () => {
    const pool$ = workerPool({ scheduler: rowsUntil(throws('no rollback')), worker: echo });
    const run = collect(pool$);
    await pass(100);
    pool$.drain();
    await settle();
    expect(run.ending).toMatchObject({ name: 'SourceError', cause: { message: 'no rollback' } });
  });

  it('does not keep a signal from cancelling the tasks that a drain still waits for', async () => {
    const controller = new AbortController();
    const { signal } = controller;
    const worker = inlineWorker((_: number, context) => wait(60_000, context.signal));
    const pool$ = workerPool({ scheduler: rowsUntil(throws('no rollback')), worker, size: 1, signal });
    const run = collect(pool$);
    await pass(100);
    pool$.drain();
    await pass(2_000);
    controller.abort(new Error('enough'));
    await settle();
    expect([run.values, run.ending]).toEqual([[], signal.reason]);
  });

  it('causes none if it only repeats the error of the stream', async () => {
    const warned = warnings();
    const controller = new AbortController();
    const { signal } = controller;
    const job = all(workerPool({ scheduler: rowsUntil(() => signal.throwIfAborted()), worker: echo, signal }));
    await pass(100);
    controller.abort(new Error('enough'));
    await expect(passUntil(job)).rejects.toThrow('enough');
    expect(warned).toEqual([]);
  });
});

it.each([
  ['has failed', failing, [warning('REARGUARD_UNREPORTED_ERROR', 'bad row')]],
  ['has not failed', echo, []],
])('a long-lived pool warns only of an error if a subscriber leaves a stream that %s', async (_, worker, expected) => {
  const warned = warnings();
  const pool = createPool(worker, { size: 1 });
  await passUntil(all(pullFrom(rowsUntil(String)).pipe(solveWith(pool), takeUntil(timer(500)))));
  await passUntil(pool.close());
  expect(warned).toEqual(expected);
});

describe('a long-lived pool does not warn', () => {
  type Rows = Pool<number, number>;
  const twoStreams = (pool: Rows, options = {}) =>
    merge(...[1, 2].map(() => pullFrom(rowsUntil(String)).pipe(solveWith(pool, options))));
  const groups = (pool: Rows) =>
    pullFrom(counted(Infinity)).pipe(
      mapAsync((n) => wait(10).then(() => n)),
      groupBy((n) => n % 3),
      // `onOutcome` delays the errors, so that each group has its own when the first one arrives.
      mergeMap(solveWith(pool, { onOutcome: () => wait(200) })),
    );
  const serializer = { encode: identity, decode: identity };

  it.each<[string, () => Rows, (pool: Rows) => Observable<number>, 'close' | 'terminate']>([
    [
      'of an error that the subscriber gets',
      () => createPool(failing),
      (pool) => pullFrom([1]).pipe(solveWith(pool)),
      'close',
    ],
    ['of its own failure for each stream', () => createPool(echo, { serializer }), twoStreams, 'close'],
    ['of its termination for each stream', () => createPool(echo), twoStreams, 'terminate'],
    [
      'of its shutdown for each stream',
      () => createPool(echo),
      (pool) => twoStreams(pool, { onInterrupted: throws('incomplete') }),
      'close',
    ],
    ['of its shutdown for each group', () => createPool(echo), groups, 'close'],
  ])('%s', async (_, open, job, end) => {
    const warned = warnings();
    const pool = open();
    const run = collect(job(pool));
    await pass(100);
    await settle(end === 'close' ? pool.close() : pool.terminate(new Error('enough')));
    expect([run.ending, warned]).toEqual([expect.any(Error), []]);
  });
});

it.each<[string, OperatorFunction<number, unknown>, string[]]>([
  ['a task fails', solveWith(failing), ['rollback', 'error', 'catch']],
  ['a task fails behind an operator', pipe(filter(Boolean), solveWith(failing)), ['error', 'rollback', 'catch']],
  ['the save fails', pipe(solveWith(echo), mapAsync(throws('not saved'))), ['error', 'rollback', 'catch']],
])("a generator's return() waits for its cleanup if %s", async (_, steps, expected) => {
  const events: string[] = [];
  const rows = rowsUntil(() => events.push('rollback'));
  await passUntil(
    lastValueFrom(pullFrom(rows).pipe(steps))
      .finally(() => events.push('error'))
      .finally(() => rows.return())
      .catch(() => events.push('catch')),
  );
  expect(events).toEqual(expected);
});
