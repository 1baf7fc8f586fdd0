import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import type { Outcome, PoolOptions, SolveOptions } from 'rearguard';
import { takeWhile, tap } from 'rxjs';
import { describe, expect, it } from 'vitest';
import { RevocableTasks } from '../../src/base/protocol/leases.js';
import { createSharedBuffer, ThreadMemory } from '../../src/base/protocol/shared-memory.js';
import { type Gate, gate } from '../support/gate.js';
import { expectNothingLeftBehind } from '../support/leaks.js';
import { all, closed, fixture, latest, open, type TestTask } from '../support/pools.js';
import { outcomesOn, solveOn } from '../support/solve-on.js';
import { useBatchesOf } from '../support/stream-tuning.js';

describe('fairness between streams', () => {
  expectNothingLeftBehind();

  /** Yields tasks forever. Each keeps its thread busy for `ms`. */
  function* busy(ms: number): Generator<TestTask> {
    for (;;) yield { do: 'busy', ms };
  }

  it('streams of short and long tasks get equal worker time', async () => {
    const pool = open({ queueCapacity: 64 });
    const given = { short: 0, long: 0 };
    const isOn = (): boolean => Math.min(given.short, given.long) < 600;
    const count =
      (stream: 'short' | 'long') =>
      ({ runTime }: Outcome<TestTask, unknown>): void => {
        given[stream] += runTime;
      };
    await Promise.all([
      all(outcomesOn(pool, () => busy(1)).pipe(tap(count('short')), takeWhile(isOn))),
      all(outcomesOn(pool, () => busy(40)).pipe(tap(count('long')), takeWhile(isOn))),
    ]);
    // With simple round-robin the short tasks would have had a twentieth of the time.
    expect(given.short / given.long).toBeGreaterThan(0.5);
    expect(given.short / given.long).toBeLessThan(2);
    await closed(pool);
  });

  it('a call among a stream of long tasks is next when a worker is free', async () => {
    const pool = open({ queueCapacity: 64 });
    let results = 0;
    let resolve: () => void = () => undefined;
    const started = new Promise<void>((go) => {
      resolve = go;
    });
    const stream = solveOn(pool, () => busy(20)).subscribe(() => {
      if (++results === 4) resolve();
    });
    await started;
    for (let calls = 0; calls < 5; calls++) {
      const before = results;
      expect(await pool.run({ do: 'echo', value: calls })).toBe(calls);
      // The tasks that were running, and one that was dispatched with the call.
      expect(results - before).toBeLessThanOrEqual(4);
    }
    stream.unsubscribe();
    await closed(pool);
  });

  it('an infinite stream is not starved by continuous calls', async () => {
    const pool = open({ queueCapacity: 64 });
    let isOver = false;
    const caller = async (): Promise<void> => {
      while (!isOver) await pool.run({ do: 'busy', ms: 2 });
    };
    const callers = Array.from({ length: 8 }, caller);
    let results = 0;
    await all(solveOn(pool, () => busy(2)).pipe(takeWhile(() => ++results < 100)));
    isOver = true;
    await Promise.all(callers);
    await closed(pool);
  });
});

describe('work stealing', () => {
  expectNothingLeftBehind();

  /** Time after which one blocking wait gives up. A test timeout could not interrupt it. */
  const TIMEOUT_MS = 60_000;

  it('a task is started or reclaimed, never both and never neither, however two threads race for it', async () => {
    const rounds = 4_000;
    const size = 4;
    const shared = createSharedBuffer() as SharedArrayBuffer;
    const revocable = new RevocableTasks(new ThreadMemory(shared));
    // The number of batches that were sent, and the last one that the worker has passed.
    const ready = new Int32Array(new SharedArrayBuffer(8));
    const begun = new Int32Array(new SharedArrayBuffer(4 * rounds * size));
    const taken = new Int32Array(rounds * size);
    const worker = new Worker(fixture('dispatch/reservations.worker.mjs'));
    worker.postMessage({ shared, ready, begun, rounds, size });
    await once(worker, 'message');
    const count = (leases: readonly number[]): void => {
      for (const lease of leases) taken[lease] = (taken[lease] as number) + 1;
    };
    try {
      for (let round = 0; round < rounds; round++) {
        while (Atomics.load(ready, 1) < round - 16)
          if (Atomics.wait(ready, 1, round - 17, TIMEOUT_MS) === 'timed-out')
            throw new Error('the worker makes no progress');
        revocable.add(round * size, size);
        // The worker cannot win this one, however the threads are scheduled.
        if (round === 0) count(revocable.revoke(1));
        Atomics.store(ready, 0, round + 1);
        count(revocable.revoke(1 + (round % 3)));
        Atomics.notify(ready, 0);
      }
      const [refused] = await once(worker, 'message');
      count(revocable.returned(refused).leases);
    } finally {
      await worker.terminate();
    }
    const wrong = [...begun.keys()].filter((lease) => (begun[lease] as number) + (taken[lease] as number) !== 1);
    expect(wrong).toEqual([]);
    // Both threads must have had some tasks, or there was no race.
    expect([begun, taken].map((which) => which.some((count) => count > 0))).toEqual([true, true]);
  });

  /** Creates tasks that count themselves at an open gate. */
  const passing = (passed: Gate, count: number): TestTask[] =>
    Array.from({ length: count }, (_, value) => ({ do: 'gate', gate: passed.cells, value }));

  function gates(): { held: Gate; passed: Gate } {
    const passed = gate();
    passed.open();
    return { held: gate(), passed };
  }

  it.each<[string, PoolOptions, SolveOptions<TestTask, unknown>]>([
    ['', {}, {}],
    [' with keys', {}, { key: ({ value }) => (value === 'held' ? value : (value as number) % 7) }],
    [' with keys and ordered results', {}, { ordered: true, key: ({ value }) => value }],
    [' with a limit', {}, { timeout: 60_000 }],
    [' with a small result buffer', { queueCapacity: 7 }, {}],
    [' of a pool that starts without workers', { size: { min: 0, max: 2 } }, {}],
  ])('tasks behind one that blocks its worker are solved by others%s', async (_name, options, how) => {
    useBatchesOf(8);
    const { held, passed } = gates();
    const pool = open(options);
    const results = all(
      solveOn(pool, [{ do: 'gate', gate: held.cells, value: 'held' }, ...passing(passed, 60)] as TestTask[], how),
    );
    // The gate of the first task opens only after the other tasks have finished.
    await passed.arrived(60);
    held.open();
    const expected = ['held', ...Array(60).keys()];
    if (how.ordered) expect(await results).toEqual(expected);
    else expect(new Set(await results)).toEqual(new Set(expected));
    expect(await closed(pool)).toMatchObject({ done: 61, retried: 0, failed: 0 });
  });

  it('a result arrives while the next task blocks its worker, also after another worker has stopped', async () => {
    useBatchesOf(3);
    const [first, last] = [gate(), gate()];
    const pool = open({ size: 1, concurrencyPerWorker: 3 });
    const results: unknown[] = [];
    const tasks: TestTask[] = [
      { do: 'gate', gate: first.cells, value: 0 },
      { do: 'echo', value: 1 },
      { do: 'gate', gate: last.cells, value: 2 },
    ];
    const solved = solveOn(pool, tasks).forEach((result) => void results.push(result));
    await first.arrived(1);
    pool.resize(2);
    pool.resize(1);
    await expect.poll(() => latest(pool.quorum$).members.filter(({ kind }) => kind === 'worker')).toHaveLength(1);
    first.open();
    await expect.poll(() => results).toEqual([0, 1]);
    last.open();
    await solved;
    await closed(pool);
  });

  it('tasks queued behind two blocked slots are solved by another worker', async () => {
    useBatchesOf(8);
    const { held, passed } = gates();
    const pool = open({ concurrencyPerWorker: 2, size: { min: 1, max: 2 } });
    const waiting: TestTask[] = [1, 2].map(() => ({ do: 'waitThere', gate: held.cells }));
    const results = all(solveOn(pool, [...waiting, ...passing(passed, 30)]));
    await passed.arrived(30);
    held.open();
    expect(await results).toHaveLength(32);
    await closed(pool);
  });

  it('if a worker crashes after tasks were reclaimed from it, only its running task runs again', async () => {
    useBatchesOf(8);
    const { held, passed } = gates();
    const pool = open();
    const dies: TestTask = {
      do: 'inTurn',
      turns: [
        { do: 'gateThen', gate: held.cells, next: { do: 'exit', code: 3 } },
        { do: 'echo', value: 'again' },
      ],
    };
    const results = all(solveOn(pool, [dies, ...passing(passed, 40)]));
    await passed.arrived(40);
    held.open();
    expect(new Set(await results)).toEqual(new Set(['again', ...Array(40).keys()]));
    expect(await closed(pool)).toMatchObject({ done: 41, retried: 1 });
  });

  it('workers die while tasks are reclaimed from them, and each task is solved once', async () => {
    const pool = open();
    const actions: TestTask[] = Array.from({ length: 1_000 }, (_, value) => {
      const done = { do: value % 50 === 0 ? 'busy' : 'echo', ms: 3, value };
      return value % 500 === 250 ? { do: 'inTurn', turns: [{ do: 'exit', code: 3 }, done] } : done;
    });
    const results = (await all(solveOn(pool, actions))) as number[];
    expect(results.sort((a, b) => a - b)).toEqual([...Array(1_000).keys()]);
    expect(await closed(pool)).toMatchObject({ done: 1_000, retried: 2 });
  });
});
