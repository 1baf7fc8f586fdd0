// The option `maxFailuresInARow` of pools, `mapAsync` and `saveWith`. `addons/journal/outages.test.ts` adds a journal.
import * as fc from 'fast-check';
import {
  type DeadLetter,
  mapAsync,
  OptionError,
  pullFrom,
  saveWith,
  solveWith,
  TaskError,
  TooManyFailuresError,
  workerPool,
} from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import type { OperatorFunction } from 'rxjs';
import { describe, expect, it } from 'vitest';
import { inVirtualTime, wait } from '../support/fake-time.js';
import { all } from '../support/pools.js';
import { runs } from '../support/property-runs.js';

interface Options {
  readonly maxFailuresInARow?: number | undefined;
  readonly deadLetters?: ((letter: DeadLetter<number>) => void) | undefined;
  readonly ordered?: boolean;
  readonly retry?: number;
}

type Stage = (
  work: (task: number) => Promise<number>,
  calls: number,
  options: Options,
) => OperatorFunction<number, number>;

const STAGES: Record<string, Stage> = {
  'a pool': (work, calls, options) =>
    solveWith(inlineWorker(work), { size: 1, concurrencyPerWorker: calls, ...options }),
  mapAsync: (work, concurrency, options) => mapAsync(work, { concurrency, ...options }),
  saveWith: (work, concurrency, options) => saveWith(work, { concurrency, ...options }),
};

describe.each(Object.entries(STAGES))('%s', (_, stage) => {
  /** Runs a task for each character of `fates`, which fails for an `x`. With `delays`, all of them run at once. */
  function run(fates: string, options: Options, delays?: readonly number[]) {
    const seen = { results: [] as number[], letters: [] as number[], error: undefined as unknown };
    async function work(task: number): Promise<number> {
      if (delays) await wait(delays[task] as number);
      if (fates[task] === 'x') throw new Error(`${task} is down`);
      return task;
    }
    const deadLetters = ({ task }: DeadLetter<number>): void => void seen.letters.push(task);
    return inVirtualTime(() =>
      pullFrom([...fates].map((_, task) => task))
        .pipe(stage(work, delays?.length ?? 1, { deadLetters, ...options }))
        .forEach((result) => void seen.results.push(result))
        .then(
          () => seen,
          (error: unknown) => ({ ...seen, error }),
        ),
    );
  }

  it('stops at the task that reaches the limit, which is the cause and no dead letter', async () => {
    const { results, letters, error } = await run('.xxx', { maxFailuresInARow: 3 });
    expect([results, letters]).toEqual([[0], [1, 2]]);
    expect(error).toBeInstanceOf(TooManyFailuresError);
    expect(String(error)).toMatch(/3 tasks in a row have failed.*raise maxFailuresInARow.*3 is down/);
    expect((error as Error).cause).toBeInstanceOf(TaskError);
    expect((error as Error).cause).toMatchObject({ task: 3 });
  });

  it('goes on after rows of failures that are shorter', async () => {
    const outcome = await run('xx.xx.xx', { maxFailuresInARow: 3 });
    expect(outcome).toEqual({ results: [2, 5], letters: [0, 1, 3, 4, 6, 7], error: undefined });
  });

  it('does not count failures that are neighbours only in time', async () => {
    const outcome = await run('x.x.x', { maxFailuresInARow: 2 }, [10, 90, 20, 90, 30]);
    expect(outcome).toEqual({ results: [1, 3], letters: [0, 2, 4], error: undefined });
  });

  it('counts neighbours although other tasks succeed between their failures', async () => {
    const { error } = await run('xxx..', { maxFailuresInARow: 3 }, [10, 50, 30, 20, 40]);
    expect(error).toMatchObject({ name: 'TooManyFailuresError', cause: { task: 1 } });
  });

  it('counts tasks, and not their attempts', async () => {
    expect(await run('x.x', { maxFailuresInARow: 2, retry: 2 })).toMatchObject({ letters: [0, 2], error: undefined });
  });

  it('has no limit by default', async () => {
    const { letters, error } = await run('x'.repeat(1_001), {});
    expect([letters.length, error]).toEqual([1_001, undefined]);
  });

  it('fails with the error of the task if nothing handles failures', async () => {
    const { error } = await run('x', { maxFailuresInARow: 1, deadLetters: undefined });
    expect(error).not.toBeInstanceOf(TooManyFailuresError);
    expect(String(error)).toContain('0 is down');
  });

  it('counts each subscription by itself', async () => {
    let bad = 0;
    const work = async (task: number) => (task === bad ? Promise.reject(new Error('down')) : task);
    const job$ = pullFrom([0, 1]).pipe(stage(work, 1, { maxFailuresInARow: 2, deadLetters() {} }));
    expect(await all(job$)).toEqual([1]);
    bad = 1;
    expect(await all(job$)).toEqual([0]);
  });

  it.each([0, -1, 1.5, Number.NaN, '3'])('rejects the limit %o', (limit) => {
    const create = () => pullFrom([0]).pipe(stage(async (task) => task, 1, { maxFailuresInARow: limit as number }));
    expect(create).toThrow(OptionError);
    expect(create).toThrow('maxFailuresInARow must be a positive integer, or Infinity');
  });

  it('stops exactly if the input has a row of that many failures, whenever they happen', () =>
    fc.assert(
      fc.asyncProperty(
        fc.array(fc.tuple(fc.constantFrom('x', 'x', '.'), fc.nat(50)), { minLength: 1, maxLength: 14, size: 'max' }),
        fc.integer({ min: 1, max: 5 }),
        fc.boolean(),
        async (tasks, maxFailuresInARow, ordered) => {
          const fates = tasks.map(([fate]) => fate).join('');
          const delays = tasks.map(([, ms]) => ms);
          const { results, letters, error } = await run(fates, { maxFailuresInARow, ordered }, delays);
          const row = 'x'.repeat(maxFailuresInARow);
          const lettered = tasks.map((_, task) => (letters.includes(task) ? 'x' : '.')).join('');
          expect(lettered).not.toContain(row);
          if (fates.includes(row)) expect(error).toBeInstanceOf(TooManyFailuresError);
          else expect([error, lettered, results.length]).toEqual([undefined, fates, fates.length - letters.length]);
        },
      ),
      runs(400),
    ));
});

describe('the limit of a pool', () => {
  const fail = (): never => {
    throw new Error('down');
  };

  it('applies if onOutcome handles the failures', async () => {
    const job$ = workerPool({
      scheduler: [0, 1],
      worker: inlineWorker(fail),
      size: 1,
      maxFailuresInARow: 2,
      onOutcome() {},
    });
    await expect(all(job$)).rejects.toBeInstanceOf(TooManyFailuresError);
  });

  /** The one task of the input has a child for each character of `fates`, which fails for an `x`. */
  const crawl = (fates: string) =>
    all(
      workerPool({
        scheduler: [fates],
        worker: inlineWorker<string, string>((task, { enqueue }) => {
          if (task.length > 1) for (const fate of task) enqueue(fate);
          return task === 'x' ? fail() : task;
        }),
        size: 1,
        maxFailuresInARow: 3,
        deadLetters() {},
      }),
    );

  it('counts child tasks in the order in which they were enqueued', async () => {
    expect(await crawl('xx.xx')).toEqual(['xx.xx', '.']);
    await expect(crawl('.xxx.')).rejects.toBeInstanceOf(TooManyFailuresError);
  });
});
