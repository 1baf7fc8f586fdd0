import {
  createPool,
  mapAsync,
  pullFrom,
  type Settled,
  solveWith,
  TaskError,
  TooManyFailuresError,
  workerPool,
} from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import { of, range } from 'rxjs';
import { describe, expect, it } from 'vitest';
import { inVirtualTime, wait } from '../support/fake-time.js';
import { expectNothingLeftBehind } from '../support/leaks.js';
import { collect, counted, stuck } from '../support/pipes.js';
import { all, anyWorker, latest } from '../support/pools.js';

expectNothingLeftBehind();

function fail(): never {
  throw new Error('bad');
}
const failsIfOdd = inlineWorker((n: number) => (n % 2 ? fail() : 10 * n));
const summary = ({ task, result, error }: Settled<unknown, unknown>): string => `${task}: ${error?.name ?? result}`;

describe('outcomes: true', () => {
  const tasks = [
    { do: 'throw', message: 'no' },
    { do: 'echo', value: 1 },
  ] as const;
  const options = { outcomes: true, ordered: true } as const;

  const ways = {
    workerPool: () => all(workerPool({ scheduler: tasks, worker: anyWorker, size: 1, ...options })),
    'solveWith(worker)': () => all(of(...tasks).pipe(solveWith(anyWorker, { size: 1, ...options }))),
    async 'solveWith(pool)'() {
      await using pool = createPool(anyWorker, { size: 1 });
      return await all(of(...tasks).pipe(solveWith(pool, options)));
    },
    'for await': () => Array.fromAsync(workerPool({ scheduler: tasks, worker: anyWorker, size: 1, ...options })),
  };

  it.each(Object.entries(ways))('pairs each task with its result or error: %s', async (_, run) => {
    const values = await run();
    expect(values).toStrictEqual([
      { task: tasks[0], error: expect.any(TaskError) },
      { task: tasks[1], result: 1 },
    ]);
    expect(values[1]?.task).toBe(tasks[1]);
  });

  it('is off if it is false', async () => {
    expect(await all(of(2).pipe(solveWith(failsIfOdd, { outcomes: false })))).toEqual([20]);
    await expect(all(of(1).pipe(solveWith(failsIfOdd, { outcomes: false })))).rejects.toThrow(TaskError);
  });

  it('keeps a failure in its place, and emits only the last attempt', () =>
    inVirtualTime(async () => {
      const worker = inlineWorker((ms: number) => wait(ms).then(() => (ms === 1 ? fail() : ms)));
      const values = await all(
        of(50, 1, 500, 2).pipe(solveWith(worker, { ...options, size: 4, retry: 1, timeout: 99 })),
      );
      expect(values.map(summary)).toEqual(['50: 50', '1: TaskError', '500: TaskTimeoutError', '2: 2']);
    }));

  it.each([
    {},
    { ordered: true },
    { processResult: (n: number) => wait(100 / n).then(() => n), processConcurrency: 4 },
    { processResult: (n: number) => wait(100 / n).then(() => n), processConcurrency: 4, onOutcome() {} },
  ])('emits the error of a generator after its results: %o', (more) =>
    inVirtualTime(async () => {
      const worker = inlineWorker(function* (name: string) {
        if (name === 'empty') return;
        yield* [1, 2];
        fail();
      });
      const values = await all(of('empty', 'a').pipe(solveWith(worker, { outcomes: true, ...more })));
      expect(values.map(summary)).toEqual(['a: 1', 'a: 2', 'a: TaskError']);
    }),
  );

  it('pairs the outcome of a child task with that child', async () => {
    const worker = inlineWorker<number, number>((n, { enqueue }) => {
      if (n === 0) for (const child of [1, 2]) enqueue(child);
      return n === 1 ? fail() : n;
    });
    const values = await all(of(0).pipe(solveWith(worker, { outcomes: true })));
    expect(values.map(summary).sort()).toEqual(['0: 0', '1: TaskError', '2: 2']);
  });

  it('emits a transferred task without the data that has moved', async () => {
    const task = { do: 'echo', value: new ArrayBuffer(2 ** 17) } as const;
    const job$ = workerPool({
      scheduler: [task],
      worker: anyWorker,
      size: 1,
      transferList: () => [task.value],
      ...options,
    });
    const [outcome] = await all(job$);
    expect(outcome?.task).toBe(task);
    expect(task.value.detached).toBe(true);
    expect(outcome?.result).toHaveProperty('byteLength', 2 ** 17);
  });

  it('awaits the callbacks before it emits', () =>
    inVirtualTime(async () => {
      const log: string[] = [];
      const note = (text: string) => wait(10).then(() => log.push(text));
      await workerPool({
        scheduler: [1, 2],
        worker: failsIfOdd,
        ...options,
        deadLetters: ({ task }) => note(`dead ${task}`),
        processResult: (result) => wait(100).then(() => result + 1),
        onOutcome: ({ task, status }) => note(`${status} ${task}`),
      }).forEach((outcome) => void log.push(summary(outcome)));
      expect(log).toEqual(['dead 1', 'failed 1', '1: TaskError', 'done 2', '2: 21']);
    }));

  it('keeps results behind a failure that waits for deadLetters', () =>
    inVirtualTime(async () => {
      const values = await all(
        of(0, 1, 2, 4).pipe(solveWith(failsIfOdd, { ...options, deadLetters: () => wait(100) })),
      );
      expect(values.map(summary)).toEqual(['0: 0', '1: TaskError', '2: 20', '4: 40']);
    }));

  it.each([
    ['processResult', 2],
    ['deadLetters', 1],
    ['onOutcome', 1],
  ])('fails if %s throws', async (callback, task) => {
    const values: unknown[] = [];
    const job$ = workerPool({ scheduler: [task], worker: failsIfOdd, outcomes: true, [callback]: fail });
    await expect(job$.forEach((value) => void values.push(value))).rejects.toThrow(/^bad$/);
    expect(values).toEqual([]);
  });

  it('ends at maxFailuresInARow, after the earlier failures', () =>
    inVirtualTime(async () => {
      const run = collect(of(0, 1, 3, 5, 7).pipe(solveWith(failsIfOdd, { ...options, size: 1, maxFailuresInARow: 3 })));
      await wait(100);
      expect(run.values.map(summary)).toEqual(['0: 0', '1: TaskError', '3: TaskError']);
      expect(run.ending).toBeInstanceOf(TooManyFailuresError);
    }));

  it('emits nothing for a cancelled task', () =>
    inVirtualTime(async () => {
      const worker = inlineWorker((n: number) => wait(100).then(() => n));
      const job$ = workerPool({ scheduler: [1, 2, 3], worker, size: 1, outcomes: true, onInterrupted() {} });
      const values = all(job$);
      await wait(50);
      job$.drain({ waiting: 'cancel' });
      expect(await values).toEqual([{ task: 1, result: 1 }]);
    }));

  it('emits nothing for a task that overflow drops', async () => {
    const dropped: number[] = [];
    const scheduler = pullFrom(range(20), {
      overflow: { strategy: 'drop-oldest', limit: 2 },
      onDropped: (n) => dropped.push(n),
    });
    const values = await all(workerPool({ scheduler, worker: failsIfOdd, size: 1, ...options }));
    expect(dropped).not.toEqual([]);
    expect([...values.map(({ task }) => task), ...dropped].sort((a, b) => a - b)).toEqual(await all(range(20)));
  });
});

describe.each([false, true])('a stalled consumer of outcomes (ordered: %s)', (ordered) => {
  it.each([
    ['the solver fails', {}],
    ['the tasks fail before they are sent', { key: fail }],
  ])('stops the source if %s', (_, more) =>
    inVirtualTime(async () => {
      const [scheduler, consumer] = [counted(300), stuck()];
      const worker = inlineWorker<number, number>(fail);
      const job$ = workerPool({ scheduler, worker, size: 2, queueCapacity: 4, outcomes: true, ordered, ...more });
      const values = all(job$.pipe(mapAsync(consumer.pass)));
      await wait(1_000);
      expect(scheduler.pulled).toBeLessThan(25);
      expect(latest(job$.status$).buffered).toBeGreaterThan(0);
      consumer.release();
      expect(await values).toHaveLength(300);
    }),
  );

  it('stops the source of a loop', () =>
    inVirtualTime(async () => {
      const scheduler = counted(300);
      let taken = 0;
      for await (const _ of workerPool({
        scheduler,
        worker: failsIfOdd,
        size: 2,
        queueCapacity: 4,
        outcomes: true,
        ordered,
      })) {
        await wait(10);
        expect(scheduler.pulled - ++taken).toBeLessThan(25);
      }
      expect(taken).toBe(300);
    }));

  it.each([
    ['results', () => 0],
    ['failures', fail],
  ])('counts the size of the tasks that its %s hold', (_, solve) =>
    inVirtualTime(async () => {
      const text = 'x'.repeat(2 ** 22);
      const [numbers, consumer] = [counted(60), stuck()];
      const values = all(
        pullFrom(numbers[Symbol.iterator]().map(() => text)).pipe(
          solveWith(inlineWorker<string, number>(solve), { size: 1, outcomes: true, ordered }),
          mapAsync(consumer.pass),
        ),
      );
      await wait(1_000);
      expect(numbers.pulled).toBeLessThan(25);
      consumer.release();
      expect(await values).toHaveLength(60);
    }),
  );
});
