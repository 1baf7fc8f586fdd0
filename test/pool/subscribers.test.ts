import {
  createPool,
  type Pool,
  type PoolObservable,
  type SolveOptions,
  TeardownError,
  type WorkerPoolOptions,
  workerPool,
} from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import { Subscription } from 'rxjs';
import { describe, expect, it } from 'vitest';
import { gate, sharedCells, valuesOf } from '../support/gate.js';
import { inlineSolver, openInline, runInline } from '../support/inline-pool.js';
import { describeOnThreads, isolation } from '../support/isolation.js';
import { expectNothingLeftBehind } from '../support/leaks.js';
import { FAIL_IF_INTERRUPTED } from '../support/pipes.js';
import {
  anyWorker,
  closed,
  echoes,
  expectEnd,
  latest,
  open,
  report,
  type TestTask,
  until,
  workersIn,
} from '../support/pools.js';
import { outcomesOn, solveOn } from '../support/solve-on.js';
import { reportsUnhandled } from '../support/unhandled.js';

expectNothingLeftBehind();

describe('unsubscribing', () => {
  let returned = 0;

  function* endless(task: (n: number) => TestTask = (value) => ({ do: 'echo', value })): Generator<TestTask> {
    try {
      for (let n = 0; ; n++) yield task(n);
    } finally {
      returned++;
    }
  }

  function start(options: Partial<WorkerPoolOptions<TestTask, unknown>> = {}) {
    returned = 0;
    const scheduler = () => endless();
    const all = { scheduler, worker: anyWorker, size: 2, isolation: isolation(), queueCapacity: 8, ...options };
    const pool$: PoolObservable<unknown> = workerPool<TestTask, unknown>(all);
    const observed: unknown[] = [];
    const subscription = pool$.subscribe({
      next: (value) => observed.push(value),
      error: (error) => observed.push(error),
      complete: () => observed.push('complete'),
    });
    /** Unsubscribes and checks that no more notifications come. */
    const leave = async (phases = ['stopped']) => {
      const before = observed.length;
      subscription.unsubscribe();
      const status = await expectEnd(pool$);
      expect(observed).toHaveLength(before);
      expect(phases).toContain(status.phase);
      return status;
    };
    return { pool$, leave };
  }

  it('unsubscribes before any worker is ready', async () => {
    const { pool$, leave } = start();
    expect(workersIn(latest(pool$.quorum$), 'starting')).toHaveLength(2);
    expect(await leave()).toMatchObject({ done: 0, lostWorkers: 0 });
    expect(returned).toBe(1);
  });

  it('unsubscribes while one worker is still in its setup', async () => {
    const held = gate();
    const counter = sharedCells(1);
    const setups = { 1: { do: 'never', gate: held.cells } };
    const { leave } = start({ stopTimeout: 50, workerData: { counter, setups } });
    await held.arrived(1);
    expect(await leave()).toMatchObject({ lostWorkers: 0 });
    expect(returned).toBe(1);
  });

  it.each([
    ['that cancel cooperatively', 'untilAborted', 5_000],
    ['that only poll context.aborted', 'spinUntilAborted', 5_000],
    ['that ignore their signal', 'never', 50],
    ['that block their thread', 'spin', 50],
  ])('unsubscribes during tasks %s', async (_, action, stopTimeout) => {
    const held = gate();
    const log = sharedCells(2);
    const { leave } = start({
      scheduler: () => endless(() => ({ do: action, gate: held.cells })),
      stopTimeout,
      workerData: { log },
    });
    await held.arrived(2);
    expect(await leave()).toMatchObject({ pulled: 10, done: 0, cancelled: 10, lostWorkers: 0 });
    expect(returned).toBe(1);
    // Workers that stop in time run their teardown.
    expect(valuesOf(log, 2)).toEqual([2, stopTimeout === 50 ? 0 : 2]);
  });

  it('unsubscribes while results arrive', async () => {
    const { pool$, leave } = start();
    await until(pool$.status$, ({ done }) => done > 0);
    await leave();
    expect(returned).toBe(1);
  });

  it.each([
    ['that finish', 'gate', 5_000],
    ['that hang', 'never', 1_000],
  ])('unsubscribes during teardown hooks %s', async (_, action, stopTimeout) => {
    const held = gate();
    const workerData = { teardown: { do: action, gate: held.cells } };
    const { pool$, leave } = start({ scheduler: echoes(6), stopTimeout, workerData });
    await until(pool$.quorum$, (quorum) => workersIn(quorum, 'stopping').length === 2);
    await held.arrived(2);
    const left = leave();
    held.open();
    expect(await left).toMatchObject({ done: 6, cancelled: 0, lostWorkers: 0 });
  });

  describeOnThreads('on threads', () => {
    it('unsubscribes while a task waits for its retry', async () => {
      const { pool$, leave } = start({
        scheduler: () => endless(() => ({ do: 'throw', message: 'no' })),
        retry: { count: 1, delay: 3_600_000 },
      });
      await until(pool$.status$, ({ waitingRetry }) => waitingRetry === 10);
      expect(await leave()).toMatchObject({ pulled: 10, cancelled: 10, retried: 10 });
      expect(returned).toBe(1);
    });

    it('unsubscribes while the pool is draining', async () => {
      const held = gate();
      const { pool$, leave } = start({ scheduler: () => endless(() => ({ do: 'untilAborted', gate: held.cells })) });
      await held.arrived(2);
      pool$.drain();
      expect(latest(pool$.status$).phase).toBe('draining');
      expect(returned).toBe(1);
      expect(await leave()).toMatchObject({ cancelled: 10 });
      expect(returned).toBe(1);
    });

    it('unsubscribes from one stream of a pool without affecting the others', async () => {
      const pool = open({ gracePeriod: 60_000 });
      const held = gate();
      const calls = Array.from({ length: 30 }, (_, value) => pool.run({ do: 'later', value }));
      const subscription = solveOn(
        pool,
        endless(() => ({ do: 'untilAborted', gate: held.cells })),
      ).subscribe();
      await held.arrived(1);
      subscription.unsubscribe();
      expect(await Promise.all(calls)).toEqual([...calls.keys()]);
      await pool.close();
      expect(await expectEnd(pool)).toMatchObject({ done: 30, lostWorkers: 0 });
    });

    it('unsubscribes while a worker is being replaced', async () => {
      const { pool$, leave } = start({
        scheduler: () => endless(() => ({ do: 'exit', code: 1 })),
        maxCrashes: 1_000,
      });
      await until(pool$.status$, ({ lostWorkers }) => lostWorkers > 0);
      // A worker may still be lost to a task that had started before the worker was told to stop.
      await leave(['stopped', 'failed']);
      expect(returned).toBe(1);
    });
  });
});

describeOnThreads('reentrancy', () => {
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
});

describeOnThreads('errors of a subscriber', () => {
  it('does not end a workerPool when its next throws, and reports it as RxJS does', async () => {
    const unhandled = reportsUnhandled();
    const seen: unknown[] = [];
    const pool$ = workerPool({ scheduler: echoes(20), worker: inlineSolver, size: 2 });
    await new Promise<void>((resolve, reject) => {
      pool$.subscribe({
        next(value) {
          seen.push(value);
          if (value === 3 || value === 7) throw new Error(`no ${value}`);
        },
        error: reject,
        complete: resolve,
      });
    });
    expect(seen).toHaveLength(20);
    expect(await unhandled(2)).toHaveLength(2);
    expect(await expectEnd(pool$)).toMatchObject({ phase: 'stopped', done: 20 });
  });

  it('does not end a stream of outcomes, or the pool, when its next throws', async () => {
    const unhandled = reportsUnhandled();
    const pool = openInline();
    await new Promise<void>((resolve, reject) => {
      outcomesOn(pool, echoes(3)).subscribe({
        next: () => {
          throw new Error('not taken');
        },
        error: reject,
        complete: resolve,
      });
    });
    expect(await unhandled(3)).toHaveLength(3);
    expect(await closed(pool)).toMatchObject({ done: 3 });
  });

  it('reports an error that the complete handler throws', async () => {
    const unhandled = reportsUnhandled();
    const pool$ = workerPool({ scheduler: echoes(3), worker: inlineSolver, size: 1 });
    pool$.subscribe({
      complete: () => {
        throw new Error('in complete');
      },
    });
    expect(await unhandled(1)).toMatchObject([{ message: 'in complete' }]);
    expect(await expectEnd(pool$)).toMatchObject({ phase: 'stopped', done: 3 });
  });

  it('ends the run when its deadLetters throw', async () => {
    const { failure } = await runInline([{ do: 'throw', message: 'no' }, ...echoes(20)], {
      deadLetters: {
        next: () => {
          throw new Error('full');
        },
      },
    });
    expect(failure?.error).toMatchObject({ message: 'full' });
  });

  it.each([
    [
      'throws',
      () => {
        throw new Error('not processed');
      },
    ],
    ['rejects', () => Promise.reject(new Error('not processed'))],
  ])('ends the run when its processResult %s', async (_, processResult) => {
    const { failure } = await runInline(echoes(20), { processResult });
    expect(failure?.error).toMatchObject({ message: 'not processed' });
  });
});
