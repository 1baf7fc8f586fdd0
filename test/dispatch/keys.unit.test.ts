import { join } from 'node:path';
import {
  type CreatePoolOptions,
  createPool,
  type DeadLetter,
  OptionError,
  type SolveOptions,
  withPayload,
  workerPool,
} from 'rearguard';
import { fileJournal } from 'rearguard/journal';
import { inlineWorker } from 'rearguard/testing';
import { firstValueFrom, Subject } from 'rxjs';
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { finish, wait } from '../support/fake-time.js';
import { folder, job } from '../support/journaled.js';
import { expectNothingLeftBehind } from '../support/leaks.js';
import { all, closed, echoes, expectConservation, latest, open, type TestTask } from '../support/pools.js';
import { scaled } from '../support/property-runs.js';
import { open as openVirtual } from '../support/scripted-pool.js';
import { iterateOn, solveAll, solveOn } from '../support/solve-on.js';
import { useBatchesOf } from '../support/stream-tuning.js';

describe('key limits in virtual time', () => {
  beforeEach(() => void vi.useFakeTimers({ now: 0 }));
  afterEach(() => void vi.useRealTimers());

  const initial = (task: string): string => task.charAt(0);

  const rate = { limit: 2, interval: 5000 };
  const fair = { fair: true, concurrency: Number.POSITIVE_INFINITY };

  describe.each(['a stream', 'calls'])('in %s', (way) => {
    const retry = { count: 1 };
    it.each<[string, CreatePoolOptions, string, string]>([
      ['one task of a key runs at a time by default', { size: 3, perKey: {} }, 'a1 a2 b1', 'a1@0 b1@0 a2@1'],
      [
        'concurrency limits each key',

        { size: 4, perKey: { concurrency: 2 } },
        'a1 a2 a3 b1',
        'a1@0 a2@0 b1@0 a3@1',
      ],
      [
        'the rate is a sliding window for each key',

        { perKey: { rate } },
        'a1 a2 a3 a4 b1',
        'a1@0 a2@1 b1@2 a3@5 a4@6',
      ],
      ['retries count against the rate', { perKey: { rate } }, 'a1 a2! a3', 'a1@0 a2!@1 a2!@5 a3@6'],
      ['keys are served in order of arrival', { perKey: { concurrency: 9 } }, 'a1 a2 a3 b1', 'a1@0 a2@1 a3@2 b1@3'],
      ['fair keys are served round-robin', { perKey: fair }, 'a1 a2 a3 b1 b2 c1', 'a1@0 b1@1 c1@2 a2@3 b2@4 a3@5'],
    ])('%s', async (_promise, options, list, expected) => {
      const { perKey, ...poolOptions } = options;
      const { pool, begun } = await openVirtual({ size: 1, ...(way === 'calls' ? options : poolOptions) });
      const tasks = list.split(' ');
      pool.pause();
      const results =
        way === 'calls'
          ? Promise.all(tasks.map((task) => pool.run(task, { key: initial(task), retry })))
          : all(solveOn(pool, tasks, { key: initial, perKey, retry }));
      const [values] = await finish(
        results,
        wait(10).then(() => pool.resume()),
      );
      expect(begun()).toBe(expected);
      expect(values).toHaveLength(tasks.length);
      expectConservation(latest(pool.status$));
    });
  });

  describe('perKey', () => {
    it('serves a tenant with three calls alongside one with very many', async () => {
      const { pool, begun } = await openVirtual({ size: 1, perKey: fair });
      for (let i = 0; i < scaled(100_000); i++) void pool.run('a', { key: 'a' });
      for (let i = 0; i < 3; i++) void pool.run('b', { key: 'b' });
      await vi.advanceTimersByTimeAsync(6500);
      expect(begun()).toBe('a@0 a@1 b@2 a@3 b@4 a@5 b@6');
    });

    it('keeps the rate of a key that has no task, without a timer', async () => {
      const { pool, begun } = await openVirtual({ size: 1, perKey: { rate: { limit: 1, interval: 9000 } } });
      await finish(pool.run('a1', { key: 0 }));
      await finish(pool.run('a2', { key: 0 }), pool.run('b1'), pool.close());
      expect(begun()).toBe('a1@0 b1@1 a2@9');
    });

    it('counts a timed-out task until its worker stops running it', async () => {
      const { pool, begun } = await openVirtual({ size: 2, gracePeriod: 9000 });
      await finish(pool.run('a1++', { key: 'a', timeout: 500 }), pool.run('a2', { key: 'a' }));
      expect(begun()).toBe('a1++@0 a2@3');
    });

    it('starts the retry of a task that has timed out only when its earlier attempt has ended', async () => {
      const { pool, begun } = await openVirtual({ size: 2, gracePeriod: 10_000 });
      await finish(pool.run('a++', { key: 'a', timeout: 500, retry: 1 }));
      expect(begun()).toBe('a++@0 a++@3');
    });

    it('lets a key with a higher priority go first, and counts child tasks', async () => {
      const { pool, begun } = await openVirtual({ size: 1 });
      const priority = (task: string) => (initial(task) === 'b' ? 1.5 : 0);
      await finish(all(solveOn(pool, ['x>a1>a2>b1>b2>b3>b4'], { key: initial, perKey: fair, priority })));
      expect(begun()).toMatch(/ b1@1 b2@2 b3@3 b4@4 a1@5 a2@6$/);
    });
  });

  describe('priority is strict behind a backlog, and first in, first out within a level', () => {
    const priority = (task: string) => (task === 'urgent' ? 1 : 0);

    it.each<[string, (task: string) => unknown]>([
      ['without keys', () => undefined],
      ['with keys', initial],
      ['with and without keys', (task) => (task < 'c' ? task : undefined)],
    ])('for calls %s', async (_, key) => {
      const { pool, begun } = await openVirtual({ size: 1 });
      const call = (task: string) => pool.run(task, { key: key(task), priority: priority(task) });
      const backlog = ['x++++', 'a', 'b', 'c', 'd'].map(call);
      await vi.advanceTimersByTimeAsync(4_000);
      await finish(...backlog, call('urgent'));
      expect(begun()).toBe('x++++@0 urgent@5 a@6 b@7 c@8 d@9');
    });

    it.each([{}, { key: initial }, { key: initial, perKey: fair }])('for a stream with %o', async (options) => {
      const { pool, begun } = await openVirtual({ size: 1 });
      await finish(all(solveOn(pool, ['x++++>urgent', 'a', 'b'], { ...options, priority })));
      expect(begun()).toBe('x++++>urgent@0 urgent@5 a@6 b@7');
    });
  });

  describe('an ordered stream with toArray', () => {
    it('returns results in the order of their tasks, and nothing for no tasks', async () => {
      const { pool } = await openVirtual({ size: 3 });
      expect(await finish(solveAll(pool, new Set(['a++', 'b', 'c+'])), solveAll(pool, []))).toEqual([
        ['A++', 'B', 'C+'],
        [],
      ]);
    });

    it('rejects with the first error and drops the rest, unless there are dead letters', async () => {
      const { pool, begun } = await openVirtual({ size: 1 });
      expect(await finish(solveAll(pool, ['a!', 'b', 'c']))).toMatchObject([{ name: 'TaskError', task: 'a!' }]);
      expect(begun()).not.toContain('c');
      expect(await finish(solveAll(pool, ['a!', 'b'], { deadLetters: { next: () => undefined } }))).toEqual([['B']]);
      expect(await finish(solveAll(pool, ['a'], { signal: AbortSignal.abort('gone') }))).toEqual(['gone']);
    });
  });

  it.each<[SolveOptions<string, string>, RegExp]>([
    [{ perKey: {} }, /^key must be a function .* perKey is set: got undefined/],
    [
      { key: initial, perKey: { concurrency: 0 } },
      /^perKey.concurrency must be a positive integer, or Infinity: got 0/,
    ],
    [{ key: initial, perKey: { rate: { limit: 1, interval: 0 } } }, /^perKey.rate.interval must be/],
    [{ key: initial, perKey: fair }, /^perKey.fair must be omitted when ordered is set/],
    [{ id: initial } as never, /^unknown option "id"/],
  ])('rejects %o', async (options, message) => {
    const { pool } = await openVirtual({ size: 1 });
    const [error] = await finish(solveAll(pool, ['a'], options));
    expect(error).toBeInstanceOf(OptionError);
    expect((error as Error).message).toMatch(message);
  });

  it('rejects a function as the key of a call, which only streams accept', async () => {
    const { pool } = await openVirtual({ size: 1 });
    await expect(pool.run('a', { key: initial })).rejects.toMatchObject({ name: 'OptionError', option: 'key' });
  });
});

describe.each([
  ['key', (n: number) => n % 3],
  ['priority', () => 0],
  ['timeout', () => 60_000],
  ['transferList', () => []],
])('if %s throws for a task', (option, valid) => {
  const throwingAt = (bad: number) => ({
    [option]: (n: number) => {
      if (n === bad) throw new Error('bad row');
      return valid(n);
    },
  });
  const scheduler = Array.from({ length: 40 }, (_, n) => n);
  const echo = inlineWorker((n: number) => n);

  it.each([
    ['an error', new Error('bad row')],
    ['an OptionError', new OptionError(option, 1, 'of another pool')],
    ['undefined', undefined],
  ])('%s fails it without a retry, and the rest of its batch runs once', async (_, cause) => {
    useBatchesOf(8);
    const ran: number[] = [];
    const letters: DeadLetter<number>[] = [];
    const results = await all(
      workerPool({
        scheduler,
        worker: inlineWorker((n: number) => ran.push(n) && n),
        size: 1,
        ordered: option !== 'priority',
        retry: 3,
        deadLetters: (letter) => void letters.push(letter),
        [option]: (n: number) => {
          if (n === 21) throw cause;
          return valid(n);
        },
      }),
    );
    const others = scheduler.filter((n) => n !== 21);
    expect(results).toEqual(others);
    expect(ran.sort((a, b) => a - b)).toEqual(others);
    expect(letters).toMatchObject([{ task: 21, index: 21, attempts: 1, error: { name: 'TaskError' } }]);
    expect(letters[0]?.error.cause).toBe(cause);
  });

  it('a stream without a handler errors after the tasks before it', async () => {
    const results: number[] = [];
    const pool$ = workerPool({ scheduler, worker: echo, size: 1, ...throwingAt(2) });
    await expect(pool$.forEach((n) => void results.push(n))).rejects.toMatchObject({ name: 'TaskError', task: 2 });
    expect(results).toEqual([0, 1]);
  });

  it('a child task fails without its parent and its sibling', async () => {
    const failed: number[] = [];
    const worker = inlineWorker((n: number, { enqueue }) => {
      if (n === 0) for (const child of [1, 2]) enqueue(child);
      return n;
    });
    const deadLetters = ({ task }: DeadLetter<number>) => void failed.push(task);
    expect(await all(workerPool({ scheduler: [0], worker, size: 1, deadLetters, ...throwingAt(1) }))).toEqual([0, 2]);
    expect(failed).toEqual([1]);
  });

  it.each([
    ['a task', echo],
    ['a message', withPayload(echo, (n: number) => n)],
  ])('%s does not use up the rate', async (_, worker) => {
    vi.useFakeTimers({ now: 0 });
    onTestFinished(() => void vi.useRealTimers());
    const rate = { limit: 2, interval: 5000 };
    const pool$ = workerPool({ scheduler: [0, 1, 2], worker, size: 1, rate, deadLetters: String, ...throwingAt(1) });
    const times: number[] = [];
    await finish(pool$.forEach(() => void times.push(Date.now())));
    expect(times.filter((at) => at < rate.interval)).toHaveLength(2);
  });

  if (option !== 'transferList') {
    it('a journal keeps the failure until retryFailed', async () => {
      const { run } = job({ scheduler: [0, 1, 2], id: String });
      expect(await run(throwingAt(1))).toMatchObject({ ran: [0, 2], letters: [{ task: 1 }], error: undefined });
      expect(await run()).toMatchObject({ ran: [] });
      expect(await run({ journal: { retryFailed: true } })).toMatchObject({ ran: [1], letters: [] });
    });
  }
});

it('a task for which an option throws does not wait for its key', async () => {
  const deadLetters = new Subject<unknown>();
  const failed = firstValueFrom(deadLetters);
  const pool$ = workerPool({
    scheduler: ['1', '{', '2'],
    worker: inlineWorker((text: string) => failed.then(() => text)),
    size: 2,
    key: () => 'same',
    priority: JSON.parse,
    deadLetters,
  });
  expect(await all(pool$)).toEqual(['1', '2']);
});

it.each<[string, object]>([
  ['key', { key: async () => 1, timeout: () => JSON.parse('{') }],
  ['priority', { priority: () => Number.NaN }],
  ['timeout', { timeout: () => null }],
  ['transferList', { transferList: () => undefined }],
])('an invalid return value of %s errors the stream despite deadLetters', async (option, options) => {
  await using pool = createPool(inlineWorker(String), { size: 1, timeout: 60_000 });
  const results = all(solveOn(pool, [1], { deadLetters: String, ...options }));
  await expect(results).rejects.toMatchObject({ name: 'OptionError', option });
});

describe('key limits on real workers', () => {
  expectNothingLeftBehind();

  const HOUR_MS = 3_600_000;
  const fatalOnce: TestTask = { do: 'inTurn', value: 'again', turns: [{ do: 'exit', code: 9 }, { do: 'echo' }] };

  it.each(['thread', 'process'] as const)('fails only the task whose key throws, in a %s', async (isolation) => {
    await using pool = open({ size: 1, isolation });
    const letters: unknown[] = [];
    const results = await solveAll(pool, echoes(300), {
      key: ({ value }) => (value === 250 ? JSON.parse('{') : value),
      deadLetters: (letter) => void letters.push(letter),
    });
    expect(results).toHaveLength(299);
    expect(letters).toMatchObject([{ index: 250, error: { cause: { name: 'SyntaxError' } } }]);
  });

  it('keeps keys when a worker is lost, and leaves no timer of a rate', async () => {
    const pool = open();
    const perKey = { concurrency: 2, rate: { limit: 5, interval: HOUR_MS } };
    expect(await solveAll(pool, [fatalOnce, ...echoes(3)], { key: () => 1, perKey })).toEqual(['again', 0, 1, 2]);
    expect(await closed(pool)).toMatchObject({ done: 4, retried: 1, lostWorkers: 1 });
  });

  it.each([
    ['keys', {}],
    ['limits', { perKey: { rate: { limit: 3, interval: HOUR_MS } } }],
  ])(
    'resumes an ordered stream with %s from a journal that has more results than the result buffer holds',
    async (_, more) => {
      const pool = open({ size: 1, queueCapacity: 1 });
      const options = {
        journal: fileJournal(join(folder(), 'job.journal'), {
          id: ({ value }: TestTask) => String(value),
          replay: 'results',
        }),
        key: () => 1,
        ...more,
        ordered: true,
      };
      for await (const value of iterateOn(pool, echoes(6), options)) if (value === 2) break;
      expect(await all(solveOn(pool, echoes(6), options))).toEqual([0, 1, 2, 3, 4, 5]);
      await closed(pool);
    },
  );
});
