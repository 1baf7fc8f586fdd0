import { createPool, type Pool, type SolveOptions, TeardownError, workerPool } from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import { Subscription } from 'rxjs';
import { expect, it } from 'vitest';
import { expectNothingLeftBehind } from '../support/leaks.js';
import { FAIL_IF_INTERRUPTED } from '../support/pipes.js';
import { anyWorker, echoes, expectEnd, open, report, type TestTask } from '../support/pools.js';
import { solveOn } from '../support/solve-on.js';

expectNothingLeftBehind();

interface Ends {
  readonly pool: Pool<TestTask, unknown>;
  readonly abort: () => void;
  readonly leave: () => void;
}

interface Place extends SolveOptions<TestTask, unknown> {
  onNext?(): void;
  onPull?(): void;
}

const throws = { do: 'throw', message: 'no' };
const tasks = [...echoes(10), throws, ...echoes(100), throws, ...echoes(10)];

/** The first two workers crash early in the run. */
const worker = inlineWorker<TestTask, unknown>(
  (task) => {
    if (task.do === 'throw') throw new Error('no');
    return task.value;
  },
  {},
  { faults: [1, 2].map((id) => ({ do: 'crash', direction: 'to-worker', frame: 2 * id, worker: id })) },
);

const then = <V>(work: () => void, value: V): V => {
  work();
  return value;
};

/** Places from which the pool calls user code. */
const places: Record<string, (end: () => void) => Place> = {
  next: (end) => ({ onNext: end }),
  'retry.shouldRetry': (end) => ({ retry: { count: 2, shouldRetry: () => then(end, true) } }),
  'retry.delay': (end) => ({ retry: { count: 2, delay: () => then(end, 5) } }),
  deadLetters: (end) => ({ deadLetters: { next: end } }),
  processResult: (end) => ({ processResult: (result) => then(end, result) }),
  transferList: (end) => ({ transferList: () => then(end, []) }),
  'its scheduler': (end) => ({ onPull: end }),
};

/** Ways in which user code ends the pool or its stream. */
const ends: Record<string, (all: Ends) => void> = {
  'close()': ({ pool }) => {
    // The outcome of this call is checked below.
    pool.close().catch(() => undefined);
  },
  'terminate()': ({ pool }) => void pool.terminate(),
  'an abort of its signal': ({ abort }) => abort(),
  unsubscribing: ({ leave }) => leave(),
};

it.each(Object.keys(places).flatMap((place) => Object.keys(ends).map((end) => [end, place] as const)))(
  'handles %s from within %s, and accounts for every task',
  async (how, place) => {
    const pool = createPool(worker, { size: 2, queueCapacity: 16 });
    const controller = new AbortController();
    const subscription = new Subscription();
    const all = { pool, abort: () => controller.abort(), leave: () => subscription.unsubscribe() };
    let calls = 0;
    // The second call ends it, so that some work is already in progress.
    const { onNext, onPull, ...options } = places[place]?.(() => ++calls === 2 && ends[how]?.(all)) ?? {};
    function* scheduler(): Generator<TestTask> {
      for (const task of tasks) {
        onPull?.();
        yield task;
      }
    }
    await new Promise<void>((resolve) => {
      subscription.add(resolve);
      subscription.add(
        solveOn(pool, scheduler, {
          deadLetters: { next: () => undefined },
          signal: controller.signal,
          ...options,
        }).subscribe({ next: () => onNext?.(), error: () => resolve(), complete: resolve }),
      );
    });
    // A cancelled task may have crashed its worker during shutdown.
    const closeResult = await pool.close().catch((error: unknown) => error);
    if (closeResult) expect(closeResult).toBeInstanceOf(TeardownError);
    const { pulled, done, failed, cancelled } = await expectEnd(pool);
    expect(calls).toBeGreaterThanOrEqual(2);
    expect(done + failed + cancelled).toBe(pulled);
  },
);

it('handles drain() from within its scheduler, and stops pulling', async () => {
  let pulled = 0;
  let returned = 0;
  const pool$ = workerPool({
    *scheduler() {
      try {
        for (;;) {
          if (++pulled === 2) pool$.drain();
          yield { do: 'echo', value: pulled };
        }
      } finally {
        returned++;
      }
    },
    worker: anyWorker,
    size: 1,
    queueCapacity: 4,
  });
  const { results, failure, status } = await report(pool$);
  expect(failure).toBeUndefined();
  expect(results).toHaveLength(status.pulled);
  expect(returned).toBe(1);
});

it('handles close() from within an infinite scheduler, and stops pulling', async () => {
  const pool = open({ size: 1, queueCapacity: 4 });
  let pulled = 0;
  let returned = 0;
  const results: unknown[] = [];
  function* scheduler(): Generator<TestTask> {
    try {
      for (;;) {
        if (++pulled === 2) void pool.close();
        yield { do: 'echo', value: pulled };
      }
    } finally {
      returned++;
    }
  }
  const error = await new Promise((resolve) => {
    solveOn(pool, scheduler, FAIL_IF_INTERRUPTED).subscribe({
      next: (value) => results.push(value),
      error: resolve,
      complete: () => resolve('complete'),
    });
  });
  await pool.close();
  expect(error).toMatchObject({ name: 'PoolClosedError', pulled: results.length, done: results.length });
  expect(results).toHaveLength((await expectEnd(pool)).pulled);
  expect(returned).toBe(1);
});
