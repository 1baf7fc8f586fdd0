import { Worker } from 'node:worker_threads';
import { fromThread, type PoolObservable, type Scheduler, SourceError, SpawnError, workerPool } from 'rearguard';
import { config, take } from 'rxjs';
import { afterEach, describe, expect, it } from 'vitest';
import { gate } from '../support/gate.js';
import { inlineSolver, openInline, runInline } from '../support/inline-pool.js';
import { expectNothingLeftBehind } from '../support/leaks.js';
import {
  all,
  anyWorker,
  fixture,
  latest,
  report,
  runPool,
  type TestTask,
  typedFixture,
  until,
} from '../support/pools.js';
import { solveOn } from '../support/solve-on.js';
import { normalizeStartTimeout } from '../support/start-timeout.js';
import { waitFor } from '../support/wait-for.js';

expectNothingLeftBehind();

const url = fixture('tasks.worker.mjs');

/** Counts requested tasks and released schedulers across threads. */
function counters() {
  const log = new Int32Array(new SharedArrayBuffer(8));
  return {
    log,
    get pulled() {
      return Atomics.load(log, 0);
    },
    get released() {
      return Atomics.load(log, 1);
    },
  };
}

const scheduler = (kind: string, data: object = {}): Scheduler<TestTask> =>
  fromThread<TestTask>(url, { kind, ...data });

afterEach(() => {
  config.onUnhandledError = null;
});

describe('a scheduler in a dedicated thread', () => {
  it.each(['count', 'slowly'])('emits its tasks in order, each once, and is released (%s)', async (kind) => {
    const count = counters();
    const { results, failure, status, quorum } = await runInline(scheduler(kind, { log: count.log, upTo: 100 }), {
      size: 1,
    });
    expect(failure).toBeUndefined();
    expect(results).toEqual(Array.from({ length: 100 }, (_, value) => value));
    expect(status).toMatchObject({ pulled: 100, done: 100 });
    expect(count).toMatchObject({ pulled: 100, released: 1 });
    expect(quorum.members.find(({ kind }) => kind === 'scheduler')?.state).toBe('stopped');
  });

  it('emits many tasks with bounded read-ahead', async () => {
    const count = counters();
    let settled = 0;
    let furthest = 0;
    const { results } = await runInline(scheduler('count', { log: count.log, upTo: 1_000 }), {
      queueCapacity: 64,
      processResult: (value) => {
        furthest = Math.max(furthest, count.pulled - settled++);
        return value;
      },
    });
    expect(results).toHaveLength(1_000);
    expect(furthest).toBeLessThanOrEqual(66);
  });

  it('has bounded read-ahead while the workers are blocked, and is released once on unsubscription', async () => {
    const held = gate();
    const count = counters();
    const pool$ = workerPool({
      scheduler: scheduler('gated', { log: count.log, gate: held.cells }),
      worker: anyWorker,
      size: 2,
      queueCapacity: 8,
    });
    const subscription = pool$.subscribe();
    await held.arrived(2);
    await waitFor(() => expect(state(pool$)).toBe('idle'));
    expect(count.pulled).toBe(10);
    expect(latest(pool$.status$)).toMatchObject({ pulled: 10, queued: 8, inFlight: 2 });
    subscription.unsubscribe();
    held.open();
    await stopped(pool$);
    expect(count).toMatchObject({ pulled: 10, released: 1 });
  });

  it('reports its state', async () => {
    const pool$ = workerPool({
      scheduler: scheduler('slowly', { log: counters().log, upTo: 3 }),
      worker: inlineSolver,
      size: 1,
      queueCapacity: 1,
    });
    const states: (string | undefined)[] = [];
    const watching = pool$.quorum$.subscribe(() => {
      const next = state(pool$);
      if (next && next !== states.at(-1)) states.push(next);
    });
    await all(pool$);
    watching.unsubscribe();
    expect(states[0]).toBe('starting');
    expect(states).toContain('busy');
    expect(states.slice(-2)).toEqual(['stopping', 'stopped']);
    expect(states).not.toContain('lost');
  });

  it('starts again with each run', async () => {
    const count = counters();
    const pool$ = workerPool({
      scheduler: scheduler('count', { log: count.log, upTo: 10 }),
      worker: inlineSolver,
      size: 1,
    });
    expect(await all(pool$)).toHaveLength(10);
    expect(await all(pool$)).toHaveLength(10);
    expect(count).toMatchObject({ pulled: 20, released: 2 });
  });

  it('can be created for each run by a function, and from a worker factory', async () => {
    const { results } = await runInline(() =>
      fromThread<TestTask>(() => new Worker(url), { kind: 'count', log: counters().log, upTo: 3 }),
    );
    expect(results).toHaveLength(3);
  });

  it('may be in one file with the solver', async () => {
    const both = typedFixture<number, number>('scheduler-and-solver.worker.mjs');
    const results = await all(workerPool({ scheduler: fromThread<number>(both), worker: both, size: 1 }));
    expect(results).toEqual([2, 4, 6]);
  });

  it('transfers the listed buffers', async () => {
    const { results } = await runPool(scheduler('moved'), { size: 1 });
    expect(results).toEqual([1, 2]);
  });

  it('stops its thread even if other work is pending there', async () => {
    const { results, failure } = await runInline(scheduler('lingering'));
    expect(failure).toBeUndefined();
    expect(results).toEqual([0]);
  });
});

describe('a scheduler in a thread that is stopped early', () => {
  it.each(['count', 'slowly', 'busily', 'busilyAsync'])(
    'is released once, and awaited, by a consumer that stops early (%s)',
    async (kind) => {
      const count = counters();
      const pool$ = workerPool({
        scheduler: scheduler(kind, { log: count.log }),
        worker: inlineSolver,
        size: 1,
        queueCapacity: 512,
      });
      expect(await all(pool$.pipe(take(5)))).toHaveLength(5);
      await stopped(pool$);
      expect(count.released).toBe(1);
    },
  );

  it('is released by drain(), and its emitted tasks are finished', async () => {
    const count = counters();
    const pool$ = workerPool({
      scheduler: scheduler('count', { log: count.log }),
      worker: inlineSolver,
      size: 2,
      queueCapacity: 32,
    });
    const ended = report(pool$);
    await until(pool$.status$, ({ done }) => done > 100);
    pool$.drain();
    const { results, failure, status } = await ended;
    expect(failure).toBeUndefined();
    expect(results).toHaveLength(status.pulled);
    expect(count.released).toBe(1);
  });

  it('that never returns is forcibly terminated after stopTimeout', async () => {
    const count = counters();
    const pool$ = workerPool({
      scheduler: scheduler('stuck', { log: count.log }),
      worker: inlineSolver,
      size: 1,
      stopTimeout: 100,
    });
    const ended = report(pool$);
    await waitFor(() => expect(count.pulled).toBe(1));
    pool$.drain();
    const { failure, quorum } = await ended;
    expect(failure).toBeUndefined();
    expect(quorum.allStopped).toBe(true);
  });

  it('leaks nothing if its thread has not started yet', async () => {
    const count = counters();
    const pool$ = workerPool({
      scheduler: scheduler('count', { log: count.log }),
      worker: inlineSolver,
      size: 1,
    });
    pool$.subscribe().unsubscribe();
    await stopped(pool$);
    expect(count.pulled).toBe(0);
  });

  it('reports an error from its finally block as unhandled', async () => {
    const unhandled: unknown[] = [];
    config.onUnhandledError = (error) => unhandled.push(error);
    const pool$ = workerPool({ scheduler: scheduler('throwsWhenReleased'), worker: inlineSolver, size: 1 });
    await all(pool$.pipe(take(1)));
    await stopped(pool$);
    await waitFor(() => expect(unhandled).toMatchObject([{ message: 'while releasing' }]));
  });
});

describe('on an open pool', () => {
  it('a stream completes when the thread of its scheduler has exited, and the pool continues', async () => {
    const pool = openInline({ size: 1 });
    const count = counters();
    expect(await all(solveOn(pool, scheduler('slowly', { log: count.log, upTo: 3 })))).toEqual([0, 1, 2]);
    expect(count.released).toBe(1);
    expect(latest(pool.quorum$).members.map(({ kind }) => kind)).toEqual(['worker']);
    expect(await pool.run({ do: 'echo', value: 'on' })).toBe('on');
    await pool.close();
  });

  it('close() waits for the thread of a stream that was unsubscribed from', async () => {
    const pool = openInline({ size: 1 });
    const count = counters();
    const gate = new Int32Array(new SharedArrayBuffer(4));
    expect(await all(solveOn(pool, scheduler('slowly', { log: count.log, gate })).pipe(take(3)))).toEqual([0, 1, 2]);
    expect(count.released).toBe(0);
    Atomics.store(gate, 0, 1);
    Atomics.notify(gate, 0);
    await pool.close();
    expect(count.released).toBe(1);
  });
});

describe('the failure of a scheduler in a thread', () => {
  it('finishes what was sent, then errors with what the generator threw', async () => {
    const { results, failure, quorum } = await runInline(scheduler('throws', { upTo: 25 }));
    expect(results).toHaveLength(25);
    expect(failure?.error).toBeInstanceOf(SourceError);
    expect(failure?.error).toMatchObject({
      message: 'the scheduler failed: RangeError: out of tasks',
      cause: { name: 'RangeError', message: 'out of tasks', code: 'E_TASKS' },
    });
    expect(quorum.members.find(({ kind }) => kind === 'scheduler')?.state).toBe('stopped');
  });

  it.each([
    ['exit', scheduler('exits', { upTo: 5, code: 3 }), 'the scheduler thread exited with code 3', 5],
    ['an exit with code 0', scheduler('exits', { upTo: 5, code: 0 }), 'the scheduler thread exited with code 0', 5],
    [
      'an uncaught error',
      scheduler('uncaught'),
      'the scheduler thread crashed with an uncaught error (TypeError: in a timer)',
      1,
    ],
    ['its data', scheduler('fails'), 'the scheduler failed: Error: no database', 0],
    ['a non-iterable value', scheduler('nothing'), 'must return an iterable or an async iterable: it returned 7', 0],
    [
      'a missing file',
      fromThread<TestTask>(fixture('missing.mjs')),
      'the scheduler thread could not be started (Error: Worker file not found: ',
      0,
    ],
    [
      'a factory that returns no worker',
      fromThread<TestTask>(() => ({}) as Worker),
      'the scheduler thread could not be started (TypeError: the worker factory must return a Worker',
      0,
    ],
    [
      'a file that throws',
      fromThread<TestTask>(fixture('throws-at-start.worker.mjs')),
      'crashed with an uncaught error (Error: broken at the top)',
      0,
    ],
    [
      'a file with a solver',
      fromThread<TestTask>(anyWorker),
      'could not be started (Error: its file calls exposeSolver, not exposeScheduler: call exposeScheduler in it',
      0,
    ],
  ])('by %s is a SourceError with its reason', async (_, broken, message, count) => {
    const { results, failure } = await runInline(broken, { size: 1 });
    expect(failure?.error).toBeInstanceOf(SourceError);
    expect(String(failure?.error)).toContain(message);
    expect(results.length).toBe(count);
  });

  it('by a file that exposes nothing is reported after startTimeout', async () => {
    const { failure } = await runInline(fromThread<TestTask>(fixture('exposes-nothing.worker.mjs')), {
      startTimeout: 400,
    });
    expect(normalizeStartTimeout(failure?.error)).toContain('was not ready within 400 ms (startTimeout)');
  });

  it('by running out of memory is reported as such', async () => {
    const small = () => new Worker(url, { resourceLimits: { maxOldGenerationSizeMb: 16 } });
    const { failure, quorum } = await runInline(fromThread<TestTask>(small, { kind: 'outOfMemory' }));
    expect(String(failure?.error)).toContain('the scheduler thread ran out of memory');
    expect(quorum.members.find(({ kind }) => kind === 'scheduler')?.state).toBe('lost');
  });

  it('by a task that cannot be cloned keeps those before it, and releases it', async () => {
    const count = counters();
    const { results, failure } = await runInline(scheduler('uncloneable', { log: count.log }));
    expect(results).toEqual([0]);
    expect(failure?.error).toBeInstanceOf(SourceError);
    expect(failure?.error).toMatchObject({ cause: { name: 'DataCloneError' } });
    expect(count.released).toBe(1);
  });

  it('is reported by the worker if a scheduler file is used as the worker', async () => {
    const { failure } = await runPool([{ do: 'echo' }], { worker: url });
    expect(failure?.error).toBeInstanceOf(SpawnError);
    expect(String(failure?.error)).toContain(
      'its file calls exposeScheduler, not exposeSolver: call exposeSolver in it',
    );
  });
});

type AnyPool = PoolObservable<unknown>;

const state = (pool$: AnyPool): string | undefined =>
  latest(pool$.quorum$).members.find(({ kind }) => kind === 'scheduler')?.state;

/** Waits until an abandoned run has stopped. */
const stopped = (pool$: AnyPool): Promise<void> => waitFor(() => expect(latest(pool$.status$).phase).toBe('stopped'));
