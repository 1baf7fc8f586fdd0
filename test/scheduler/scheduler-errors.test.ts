import { OverflowError, pullFrom, SourceError, workerPool } from 'rearguard';
import { firstValueFrom, Subject } from 'rxjs';
import { expect, it } from 'vitest';
import { inlineSolver, runInline } from '../support/inline-pool.js';
import { expectNothingLeftBehind } from '../support/leaks.js';
import { expectEnd, report, type TestTask, until } from '../support/pools.js';
import { reportsUnhandled } from '../support/unhandled.js';

expectNothingLeftBehind();

it('finishes and emits what was pulled, then errors with the cause', async () => {
  const { results, failure, status } = await runInline(function* () {
    for (let value = 0; value < 25; value++) yield { do: 'echo', value };
    throw new RangeError('out of tasks');
  });
  expect(results).toHaveLength(25);
  expect(failure?.error).toBeInstanceOf(SourceError);
  expect(failure?.error).toMatchObject({
    message: 'the scheduler failed: RangeError: out of tasks',
    cause: { message: 'out of tasks' },
  });
  expect(status).toMatchObject({ pulled: 25, done: 25 });
});

it('treats a thrown undefined as a failure', async () => {
  const { failure } = await runInline(() => {
    throw undefined;
  });
  expect(failure?.error).toBeInstanceOf(SourceError);
  expect((failure?.error as Error | undefined)?.cause).toBeUndefined();
});

it('errors with the limit and advice when a push scheduler overflows', async () => {
  const values$ = new Subject<TestTask>();
  const pool$ = workerPool({
    scheduler: pullFrom(values$, { overflow: { strategy: 'error', limit: 3 } }),
    worker: inlineSolver,
    size: 1,
    queueCapacity: 1,
  });
  const ended = report(pool$);
  for (let value = 0; value < 6; value++) values$.next({ do: 'echo', value });
  const { results, failure } = await ended;
  expect(results).toEqual([0, 1, 2, 3, 4]);
  expect(failure?.error).toBeInstanceOf(OverflowError);
  expect(failure?.error).toMatchObject({ limit: 3 });
});

/** Creates an endless scheduler whose `return()` throws. */
function hangsOn(): { scheduler: () => Iterable<TestTask>; returns: () => number } {
  let returns = 0;
  const scheduler = (): Iterable<TestTask> => ({
    [Symbol.iterator]: () => ({
      next: () => ({ done: false, value: { do: 'echo', value: 1 } }),
      return() {
        returns++;
        throw new Error('no return');
      },
    }),
  });
  return { scheduler, returns: () => returns };
}

it('fails with what its return() throws when it is drained, after all results', async () => {
  const { scheduler, returns } = hangsOn();
  const pool$ = workerPool({ scheduler, worker: inlineSolver, size: 1, queueCapacity: 8 });
  const ended = report(pool$);
  await until(pool$.status$, ({ done }) => done > 0);
  pool$.drain();
  const { results, failure, status } = await ended;
  expect(failure?.error).toMatchObject({ name: 'SourceError', cause: { message: 'no return' } });
  expect(results).toHaveLength(status.pulled);
  expect(returns()).toBe(1);
});

it('reports an error from return() on unsubscription, and stops all workers', async () => {
  const unhandled = reportsUnhandled();
  const { scheduler, returns } = hangsOn();
  const pool$ = workerPool({ scheduler, worker: inlineSolver, size: 1, queueCapacity: 8 });
  await firstValueFrom(pool$);
  await expectEnd(pool$);
  expect(returns()).toBe(1);
  expect(await unhandled(1)).toMatchObject([{ message: 'no return' }]);
});

it('reports the error of a task that failed first, even if return() throws', async () => {
  let returns = 0;
  const { failure } = await runInline(() => ({
    [Symbol.iterator]: () => ({
      next: () => ({ done: false, value: { do: 'throw', message: 'the task' } }),
      return() {
        returns++;
        throw new Error('no return');
      },
    }),
  }));
  expect(failure?.error).toMatchObject({ name: 'TaskError', cause: { message: 'the task' } });
  expect(returns).toBe(1);
});

it('reports what an async return() rejects with', async () => {
  const unhandled = reportsUnhandled();
  const pool$ = workerPool({
    scheduler: () => ({
      [Symbol.asyncIterator]: () => ({
        next: async () => ({ done: false as const, value: { do: 'echo', value: 1 } }),
        return: () => Promise.reject<never>(new Error('no return')),
      }),
    }),
    worker: inlineSolver,
    size: 1,
    queueCapacity: 4,
  });
  await firstValueFrom(pool$);
  await expectEnd(pool$);
  expect(await unhandled(1)).toMatchObject([{ message: 'no return' }]);
});
