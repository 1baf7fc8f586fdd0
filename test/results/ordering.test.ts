import { setImmediate as turn } from 'node:timers/promises';
import type { Pool } from 'rearguard';
import { afterEach, describe, expect, it } from 'vitest';
import { endless } from '../support/endless.js';
import { gate } from '../support/gate.js';
import { openInline } from '../support/inline-pool.js';
import { expectNothingLeftBehind } from '../support/leaks.js';
import { all, closed, echoes, open, type TestTask, until } from '../support/pools.js';
import { iterateOn, solveOn } from '../support/solve-on.js';
import { useBatchesOf } from '../support/stream-tuning.js';

expectNothingLeftBehind();

const numbers = (count: number): number[] => [...Array(count).keys()];

let pool: Pool<TestTask, unknown>;
afterEach(() => closed(pool));

/** Creates a task that ends its worker in the first attempt and echoes in the next. */
const fatalOnce = (value: unknown): TestTask => ({
  do: 'inTurn',
  value,
  turns: [{ do: 'exit', code: 9 }, { do: 'echo' }],
});

describe('ordered', () => {
  it.each(['solve', 'iterate'])(
    'pulls nothing beyond the bound while the first task is still running (%s)',
    async (way) => {
      useBatchesOf(1);
      pool = open({ queueCapacity: 4 });
      const held = gate();
      const source = endless((value) =>
        value === 0 ? { do: 'gate', gate: held.cells, value } : { do: 'echo', value },
      );
      const options = { ordered: true };
      const results: unknown[] = [];
      const leave = new AbortController();
      const take = (value: unknown): void => {
        source.taken = results.push(value);
        if (results.length === 100) leave.abort('enough');
      };
      const taking = async (): Promise<void> => {
        if (way === 'solve') {
          await solveOn(pool, source.scheduler, { ...options, signal: leave.signal }).forEach(take);
        } else {
          for await (const value of iterateOn(pool, source.scheduler, { ...options, signal: leave.signal }))
            take(value);
        }
      };
      const ended = taking().catch((error: unknown) => error);
      await held.arrived(1);
      // One place for the task, more for the results behind it, and a full queue. One task may wait in the same worker.
      await until(
        pool.status$,
        ({ done, inFlight, queued }) => inFlight <= 2 && done + inFlight === 6 && inFlight + queued === 6,
      );
      for (let n = 0; n < 20; n++) await turn();
      expect(source.pulled).toBeLessThanOrEqual(6 + 5);
      expect(results).toEqual([]);
      held.open();
      expect(await ended).toBe('enough');
      expect(results.slice(0, 100)).toEqual(numbers(100));
      expect(source.furthest).toBeLessThanOrEqual(6 + 4 + 2);
      expect(source.returned).toBe(1);
    },
  );

  it('keeps the order across worker crashes', async () => {
    pool = open({ queueCapacity: 6 });
    const tasks = numbers(60).map((n): TestTask => (n % 20 === 3 ? fatalOnce(n) : { do: 'echo', value: n }));
    expect(await all(solveOn(pool, tasks, { ordered: true }))).toEqual(numbers(60));
  });

  it('is not blocked by a failed task', async () => {
    pool = openInline({ queueCapacity: 2 });
    const letters: unknown[] = [];
    const tasks = numbers(200).map(
      (n): TestTask => (n % 3 === 0 ? { do: 'throw', message: n } : { do: 'echo', value: n }),
    );
    const deadLetters = { next: ({ index }: { index: number }) => void letters.push(index) };
    const results = await all(solveOn(pool, tasks, { ordered: true, deadLetters }));
    expect(results).toEqual(numbers(200).filter((n) => n % 3 !== 0));
    expect(letters).toHaveLength(67);
  });
});

describe('keys', () => {
  it('block only the next task of the key while a crashed task is rerun', async () => {
    pool = open();
    useBatchesOf(1);
    const [crash, again] = [gate(), gate()];
    const first: TestTask = {
      do: 'inTurn',
      value: 'first',
      turns: [
        { do: 'gateThen', gate: crash.cells, next: { do: 'exit', code: 9 } },
        { do: 'gate', gate: again.cells },
      ],
    };
    const ofA = [first, { do: 'echo', value: 'second' }, { do: 'echo', value: 'third' }];
    const others = echoes(20);
    const results: unknown[] = [];
    const done = solveOn(pool, [...ofA, ...others], { key: (task) => (ofA.includes(task) ? 'a' : task) }).forEach(
      (value) => void results.push(value),
    );
    await crash.arrived(1);
    // One of the other tasks may be waiting in the same worker.
    await until(pool.status$, ({ done, queued }) => done >= 19 && queued === 2);
    crash.open();
    await again.arrived(1);
    // One worker is idle, but the next task of the key still waits.
    const idle = await until(
      pool.status$,
      ({ done, workers }) => done === 20 && workers.some(({ state }) => state === 'idle'),
    );
    expect(idle).toMatchObject({ inFlight: 1, queued: 2, lostWorkers: 1 });
    expect(results).not.toContain('second');
    again.open();
    await done;
    expect(results.slice(-3)).toEqual(['first', 'second', 'third']);
  });

  it('keep their task order across worker crashes and retry delays', async () => {
    pool = open({ queueCapacity: 64 });
    const throwsOnce = (value: unknown): TestTask => ({
      ...fatalOnce(value),
      turns: [{ do: 'throw' }, { do: 'echo' }],
    });
    const actionOf = (value: number): TestTask => {
      if (value % 80 === 7) return fatalOnce(value);
      return value % 80 === 47 ? throwsOnce(value) : { do: 'echo', value };
    };
    const keyOf = (n: number): number => n % 7;
    const options = { key: ({ value }: TestTask) => keyOf(value as number), retry: { count: 1, delay: 10 } };
    const results = (await all(solveOn(pool, numbers(160).map(actionOf), options))) as number[];
    expect(results).toHaveLength(160);
    for (const key of numbers(7)) {
      expect(results.filter((n) => keyOf(n) === key)).toEqual(numbers(160).filter((n) => keyOf(n) === key));
    }
  });

  it('are released when a task fails permanently', async () => {
    pool = open({ size: 1 });
    const letters: unknown[] = [];
    const tasks: TestTask[] = [{ do: 'throw', message: 'no' }, { do: 'exit', code: 9 }, ...echoes(3)];
    const deadLetters = { next: ({ index }: { index: number }) => void letters.push(index) };
    expect(await all(solveOn(pool, tasks, { key: () => 'the only one', maxCrashes: 1, deadLetters }))).toEqual([
      0, 1, 2,
    ]);
    expect(letters).toEqual([0, 1]);
  });
});

describe('priorities', () => {
  /** Creates options for a pool of one worker that is blocked until the queue is full. */
  const held = (levels: Iterable<number>, queueCapacity: number) => {
    const first = gate();
    useBatchesOf(1);
    pool = open({ size: 1, queueCapacity });
    function* scheduler(): Generator<TestTask> {
      yield { do: 'gate', gate: first.cells, value: 'first', level: 100 };
      for (const level of levels) yield { do: 'echo', value: level, level };
    }
    return { first, scheduler, options: { priority: ({ level }: TestTask) => level as number } };
  };

  it('run higher-priority tasks first, and older tasks first within a level', async () => {
    // The levels are so far apart that the milliseconds between two tasks do not matter.
    const { first, scheduler, options } = held([10, 30, 20, 50, 40], 8);
    const results: unknown[] = [];
    const done = solveOn(pool, scheduler, options).forEach((value) => void results.push(value));
    await first.arrived(1);
    await until(pool.status$, ({ pulled }) => pulled === 6);
    first.open();
    await done;
    expect(results).toEqual(['first', 50, 40, 30, 20, 10]);
  });

  it('prevent starvation: an old low-priority task runs despite endless higher-priority tasks', async () => {
    // A twentieth of a level equals fifty milliseconds of waiting.
    function* levels() {
      yield 0;
      for (;;) yield 0.05;
    }
    const { first, scheduler, options } = held(levels(), 8);
    const before: unknown[] = [];
    const results = iterateOn(pool, scheduler, options);
    const starting = results.next();
    await first.arrived(1);
    await until(pool.status$, ({ queued }) => queued === 8);
    first.open();
    await starting;
    for await (const value of results) {
      if (value === 0) break;
      before.push(value);
    }
    // The tasks that were queued when the low one came are no older than it.
    expect(before.length).toBeGreaterThanOrEqual(7);
    expect(new Set(before)).toEqual(new Set([0.05]));
  });
});
