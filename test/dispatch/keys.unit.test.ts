import { join } from 'node:path';
import { type CreatePoolOptions, OptionError, type SolveOptions } from 'rearguard';
import { fileJournal } from 'rearguard/journal';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { finish, wait } from '../support/fake-time.js';
import { folder } from '../support/journaled.js';
import { expectNothingLeftBehind } from '../support/leaks.js';
import { all, closed, echoes, expectConservation, latest, open, type TestTask } from '../support/pools.js';
import { scaled } from '../support/property-runs.js';
import { open as openVirtual } from '../support/scripted-pool.js';
import { iterateOn, solveAll, solveOn } from '../support/solve-on.js';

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
    [{ id: initial } as never, /fileJournal.* distinct/],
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

describe('key limits on real workers', () => {
  expectNothingLeftBehind();

  const HOUR_MS = 3_600_000;
  const fatalOnce: TestTask = { do: 'inTurn', value: 'again', turns: [{ do: 'exit', code: 9 }, { do: 'echo' }] };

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
