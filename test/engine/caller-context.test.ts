import { AsyncLocalStorage } from 'node:async_hooks';
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { Worker } from 'node:worker_threads';
import {
  createPool,
  fromDemand,
  fromThread,
  type Pool,
  RearguardError,
  type Scheduler,
  TaskError,
  workerPool,
} from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import { exposeScheduler } from 'rearguard/worker';
import { type Observable, Observable as Rx, take } from 'rxjs';
import { afterAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { mayRecordStack } from '../../src/engine/calls.js';
import { inlineSolver } from '../support/inline-pool.js';
import { expectNothingLeftBehind } from '../support/leaks.js';
import { FAIL_IF_INTERRUPTED } from '../support/pipes.js';
import { all, anyWorker, closed, echoes, fixture, open, type TestTask } from '../support/pools.js';
import { iterateOn, outcomesOn, solveAll, solveOn } from '../support/solve-on.js';
import { useBatchesOf } from '../support/stream-tuning.js';

describe('the async context', () => {
  expectNothingLeftBehind();

  const context = new AsyncLocalStorage<string>();
  // An enabled storage slows down every promise of the test files that run later in this process.
  afterAll(() => context.disable());
  const FAILS: TestTask = { do: 'no such action' };

  /** Opens and uses a pool in other async contexts. */
  async function used() {
    const pool = context.run('creator', () => open({ size: 1, queueCapacity: 16 }));
    await context.run('earlier caller', () => pool.run({ do: 'echo', value: 0 }));
    return pool;
  }

  describe('the async context of the caller is preserved', () => {
    it('after run(), and in its retry callbacks', async () => {
      const pool = await used();
      const seen: unknown[] = [];
      const see = (): true => {
        seen.push(context.getStore());
        return true;
      };
      await Promise.all(
        ['a', 'b'].map((name) =>
          context.run(name, async () => {
            const delay = (): number => Number(see()) - 1;
            await pool.run(FAILS, { retry: { count: 1, shouldRetry: see, delay } }).catch(() => see());
          }),
        ),
      );
      await closed(pool);
      expect(seen.sort()).toEqual(['a', 'a', 'a', 'b', 'b', 'b']);
    });

    it('in deadLetters, processResult and the retry callbacks of a stream', async () => {
      const pool = await used();
      const seen: Record<string, unknown> = {};
      const see =
        <V>(name: string, value: V) =>
        (): V => {
          seen[name] = context.getStore();
          return value;
        };
      await context.run('mine', () =>
        all(
          solveOn(pool, [FAILS, { do: 'echo', value: 1 }], {
            deadLetters: { next: see('deadLetters', undefined) },
            processResult: see('processResult', 1),
            retry: { count: 1, shouldRetry: see('shouldRetry', true), delay: see('delay', 0) },
            key: see('key', 1),
          }),
        ),
      );
      await closed(pool);
      expect(seen).toEqual({
        deadLetters: 'mine',
        processResult: 'mine',
        shouldRetry: 'mine',
        delay: 'mine',
        key: 'mine',
      });
    });

    it('with every status, on subscription and later', async () => {
      const pool = await used();
      const seen = new Set<unknown>();
      const phases = new Set<string>();
      await context.run('mine', async () => {
        pool.status$.subscribe(({ phase }) => {
          phases.add(phase);
          seen.add(context.getStore());
        });
      });
      await context.run('closer', () => closed(pool));
      expect([...phases]).toEqual(['running', 'draining', 'stopped']);
      expect([...seen]).toEqual(['mine']);
    });

    it('in every pull of the scheduler, and in its release', async () => {
      const TASKS = 30;
      const see = (): void => void seen.add(context.getStore());
      let seen = new Set<unknown>();
      let pulled = 0;
      const steps = (): Iterator<TestTask> => {
        let count = 0;
        return {
          next() {
            see();
            pulled++;
            // A slow scheduler has to yield to the event loop.
            for (const until = performance.now() + 0.5; performance.now() < until;);
            return count++ < TASKS
              ? { done: false, value: { do: 'echo', value: count } }
              : { done: true, value: undefined };
          },
          return() {
            see();
            return { done: true, value: undefined };
          },
        };
      };
      const schedulers: Record<string, Scheduler<TestTask>> = {
        iterable: { [Symbol.iterator]: steps },
        'a function': () => {
          see();
          return { [Symbol.iterator]: steps };
        },
        'async iterable': {
          [Symbol.asyncIterator]() {
            const own = steps();
            return { next: async () => own.next(), return: async () => own.return?.() as IteratorResult<TestTask> };
          },
        },
        'web stream': new ReadableStream<TestTask>(
          {
            pull(controller) {
              see();
              const { done, value } = own.next();
              if (done) controller.close();
              else controller.enqueue(value);
            },
          },
          { highWaterMark: 0 },
        ),
        fromDemand: fromDemand(
          (demand$) =>
            new Rx<TestTask>((subscriber) => {
              const own = steps();
              see();
              return demand$.subscribe((count) => {
                see();
                for (let i = 0; i < count; i++) {
                  const { done, value } = own.next();
                  if (done) return subscriber.complete();
                  subscriber.next(value);
                }
              });
            }),
        ),
        'fromThread, inline': fromThread(
          exposeScheduler(function* () {
            for (const own = steps(), all = { [Symbol.iterator]: () => own }; ;) {
              yield* all;
              return;
            }
          }),
        ),
      };
      const own = steps();
      const pool = context.run('creator', () => open({ size: 1, queueCapacity: 2 }));
      await context.run('earlier caller', () => pool.run({ do: 'echo', value: 0 }));
      for (const [name, scheduler] of Object.entries(schedulers)) {
        for (const begin of [solved, iterated, viaWorkerPool]) {
          if (name === 'web stream' && begin !== solved) continue;
          seen = new Set();
          pulled = 0;
          await context.run('mine', () => begin(pool, scheduler));
          expect({ name, pulled, seen: [...seen] }).toEqual({ name, pulled: TASKS + 1, seen: ['mine'] });
        }
      }
      await closed(pool);
    });

    it('in a scheduler cleanup that another caller triggers', async () => {
      const asOther = context.run('other', () => AsyncLocalStorage.snapshot());
      const seen: unknown[] = [];
      const pool = await used();
      const ended = context.run('mine', () =>
        all(
          solveOn(
            pool,
            (function* () {
              try {
                for (;;) yield FAILS;
              } finally {
                seen.push(context.getStore());
              }
            })(),
            { ...FAIL_IF_INTERRUPTED, deadLetters: { next: () => asOther(() => void pool.close()) } },
          ),
        ),
      );
      await expect(ended).rejects.toThrow('before the scheduler of this stream had finished');
      await closed(pool);
      expect(seen).toEqual(['mine']);
    });

    it('in transferList, priority, and the next, error and complete handlers', async () => {
      const pool = await used();
      const seen: Record<string, unknown> = {};
      const see = (name: string): void => {
        seen[name] = context.getStore();
      };
      const tell = (name: string, values$: Observable<unknown>): Promise<void> =>
        new Promise((resolve) => {
          const end = (what: string) => (): void => {
            see(`${name} ${what}`);
            resolve();
          };
          values$.subscribe({ next: () => see(`${name} next`), error: end('error'), complete: end('complete') });
        });
      await context.run('mine', async () => {
        const transferList = (): [] => {
          see('transferList');
          return [];
        };
        const priority = (): number => {
          see('priority');
          return 1;
        };
        await tell('solve', solveOn(pool, echoes(3), { transferList, priority }));
        await tell('outcomes', outcomesOn(pool, [FAILS]));
        await tell('failing', solveOn(pool, [FAILS]));
      });
      await closed(pool);
      const names = ['transferList', 'priority', 'solve next', 'solve complete', 'outcomes next', 'outcomes complete'];
      expect(seen).toEqual(Object.fromEntries([...names, 'failing error'].map((name) => [name, 'mine'])));
    });

    it('with every quorum, of a pool and of a workerPool', async () => {
      const pool = await used();
      const seen = new Set<unknown>();
      const pool$ = workerPool({ scheduler: echoes(3), worker: anyWorker, size: 1 });
      const look = context.run('mine', () => {
        const see = (): void => void seen.add(context.getStore());
        return [pool.quorum$.subscribe(see), pool$.quorum$.subscribe(see), pool$.status$.subscribe(see)];
      });
      await context.run('runner', () => all(pool$));
      await context.run('closer', () => closed(pool));
      for (const each of look) each.unsubscribe();
      expect([...seen]).toEqual(['mine']);
    });

    it('of the second subscriber of a workerPool, after the first has left', async () => {
      const pool$ = workerPool({ scheduler: [1, 2, 3], worker: inlineWorker((n: number) => n), size: 1 });
      const seen: unknown[] = [];
      await Promise.all([
        context.run('first', () => pool$.pipe(take(1)).forEach(() => {})),
        context.run('second', () => pool$.forEach(() => void seen.push(context.getStore()))),
      ]);
      expect(seen).toEqual(['second', 'second', 'second']);
    });

    it('with two subscribers of a workerPool: values in the context of each, callbacks in that of the first', async () => {
      const seen = new Set<unknown>();
      const pool$ = workerPool({
        *scheduler() {
          for (const task of echoes(200)) {
            seen.add(`scheduler ${context.getStore()}`);
            yield task;
          }
        },
        worker: anyWorker,
        size: 1,
        queueCapacity: 4,
        processResult: (value) => {
          seen.add(`processResult ${context.getStore()}`);
          return value;
        },
      });
      const listener = (name: string): Promise<void> =>
        context.run(name, () => pool$.forEach(() => void seen.add(`${name} next ${context.getStore()}`)));
      await Promise.all([listener('first'), listener('second')]);
      const wanted = ['scheduler first', 'processResult first', 'first next first', 'second next second'];
      expect([...seen].sort()).toEqual(wanted.sort());
    });

    it('of createPool, in the factory of each worker or replacement, and on diagnostics channels', async () => {
      const seen = new Set<unknown>();
      const onMessage = (): void => void seen.add(`channel ${context.getStore()}`);
      const names = ['rearguard:task:start', 'rearguard:task:end', 'rearguard:worker:lost', 'rearguard:pool:phase'];
      for (const name of names) subscribe(name, onMessage);
      const pool = context.run('creator', () =>
        createPool<TestTask, unknown>(
          () => {
            seen.add(`factory ${context.getStore()}`);
            return new Worker(anyWorker);
          },
          { size: 1, recycle: { maxTasks: 1 } },
        ),
      );
      await context.run('caller', async () => {
        for (const task of echoes(2)) await pool.run(task);
      });
      await context.run('closer', () => closed(pool));
      for (const name of names) unsubscribe(name, onMessage);
      expect([...seen].sort()).toEqual(['channel creator', 'factory creator']);
    });

    it('of createPool, in a solver that runs on this thread and in its hooks', async () => {
      const seen = new Set<unknown>();
      const see = (name: string): void => void seen.add(`${name} ${context.getStore()}`);
      const { exposeSolver } = await import('rearguard/worker');
      const solver = exposeSolver<number, number>(
        async (n) => {
          see('solver');
          return n;
        },
        { setup: () => see('setup'), teardown: () => see('teardown'), onBroadcast: () => see('onBroadcast') },
      );
      const pool = context.run('creator', () => createPool(solver, { size: 2 }));
      await context.run('caller', async () => {
        await pool.run(1);
        pool.broadcast('news');
        await all(solveOn(pool, [1, 2, 3]).pipe(take(3)));
        await pool.close();
      });
      const hooks = ['onBroadcast', 'setup', 'solver', 'teardown'];
      expect([...seen].sort()).toEqual(hooks.map((name) => `${name} creator`));
    });
  });

  type Used = Awaited<ReturnType<typeof used>>;

  const solved = async (pool: Used, scheduler: Scheduler<TestTask>): Promise<void> => {
    await all(solveOn(pool, scheduler));
  };
  const iterated = async (pool: Used, scheduler: Scheduler<TestTask>): Promise<void> => {
    for await (const _ of iterateOn(pool, scheduler));
  };
  const viaWorkerPool = async (_: Used, scheduler: Scheduler<TestTask>): Promise<void> => {
    await all(workerPool({ scheduler, worker: inlineSolver, size: 1, queueCapacity: 2 }));
  };
});

describe('the stack of the caller', () => {
  const worker = inlineWorker((task: string, { signal }) => {
    if (task === 'throw') throw new RangeError('costs $& more');
    return task === 'wait' ? new Promise((resolve) => signal.addEventListener('abort', resolve)) : task;
  });

  type AnyPool = Pool<string, unknown>;

  function closing<P extends Pick<AnyPool, 'terminate'>>(pool: P): P {
    onTestFinished(() => pool.terminate());
    return pool;
  }

  const open = (options = {}): AnyPool => closing(createPool(worker, { size: 1, ...options }));

  const errorOf = (call: Promise<unknown>): Promise<Error> =>
    call.then(
      () => expect.unreachable(),
      (error) => error,
    );

  let shifts = 0;

  /** Advances the date to the start of a new second in which the given number of calls has already been made. */
  function afterCalls(count: number): void {
    const { now } = Date;
    const shift = ++shifts * 1e6 - (now() % 1_000);
    const date = vi.spyOn(Date, 'now').mockImplementation(() => now() + shift);
    onTestFinished(() => date.mockRestore());
    for (let i = 0; i < count; i++) mayRecordStack();
  }

  const closed = (): AnyPool => {
    const pool = open();
    void pool.close();
    return pool;
  };

  const full = (): AnyPool => {
    const pool = open({ maxQueue: 0 });
    pool.run('wait').catch(() => undefined);
    return pool;
  };

  const CALLS: [string, string, () => Promise<unknown>][] = [
    ['TaskError', 'run', () => open().run('throw')],
    ['TaskError', 'run with a signal', () => open().run('throw', { signal: new AbortController().signal })],
    ['TaskError', 'run with retries', () => open().run('throw', { retry: { count: 1, delay: 0 } })],
    [
      'TaskError',
      'call',
      () =>
        closing(createPool(inlineWorker({ parse: (text: string) => JSON.parse(text) })))
          .solver('parse')
          .run(''),
    ],
    ['TaskTimeoutError', 'run', () => open().run('wait', { timeout: 1 })],
    ['QueueFullError', 'run', () => full().run('')],
    ['PoolClosedError', 'run', () => closed().run('')],
    ['OptionError', 'run', () => open().run('', { retry: { count: -2 } })],
  ];

  it.each(CALLS)('is in the error of the 100th call in a second: %s of %s', async (name, _method, call) => {
    // `full` makes a call of its own first.
    afterCalls(name === 'QueueFullError' ? 98 : 99);
    async function checkout(): Promise<void> {
      await call();
    }
    const error = await errorOf(checkout());
    expect(error.name).toBe(name);
    expect(error.stack).toContain(`: ${error.message}\n`);
    expect(error.stack).toMatch(/at (async )?checkout /);
  });

  it.each(CALLS)(
    'is not needed for the name and the message in a later error: %s of %s',
    async (name, _method, call) => {
      afterCalls(1_000);
      const error = await errorOf(call());
      expect(error.name).toBe(name);
      expect(error.stack).toContain(`: ${error.message}\n`);
    },
  );

  describe.each([
    ['a call', 0],
    ['one of thousands of calls in a second', 1_000],
  ])('the error of %s', (_, count) => {
    it('preserves the stack of a reason that the application supplied', async () => {
      afterCalls(count);
      const pool = open();
      const reasons = [new RearguardError('of a signal'), new Error('of terminate')];
      const stacks = reasons.map(({ stack }) => stack);
      const calls = [pool.run('', { signal: AbortSignal.abort(reasons[0]) }), pool.run('wait')].map(errorOf);
      await pool.terminate(reasons[1]);
      expect((await Promise.all(calls)).map(({ stack }) => stack)).toEqual(stacks);
    });

    it('keeps its place among the results of its batch', async () => {
      afterCalls(count);
      useBatchesOf(8);
      const solver = (task: number): number => (task % 3 === 1 ? JSON.parse('') : task);
      const pool = closing(createPool(inlineWorker(solver), { size: 1 }));
      const tasks = [0, 1, 2, 3, 4, 5, 6, 7];
      const settled: number[] = [];
      await Promise.allSettled(tasks.map((task) => pool.run(task).finally(() => settled.push(task))));
      expect(settled).toEqual(tasks);
    });

    it('has reached the caller by the time the pool is idle', async () => {
      afterCalls(count);
      const pool = open();
      let observed: unknown;
      pool.run('throw').catch((error) => {
        observed = error;
      });
      await pool.onIdle();
      expect(observed).toBeInstanceOf(TaskError);
    });
  });

  it('names callers that do not await, each in the error of its own call', async () => {
    afterCalls(0);
    const pool = open();
    const checkout = (): Promise<unknown> => pool.run('throw');
    const refund = (): Promise<unknown> => pool.run('throw');
    const [first, second] = await Promise.all([errorOf(checkout()), errorOf(refund())]);
    expect(first.stack?.split('\n')[2]).toContain('at checkout ');
    expect(second.stack?.split('\n')[2]).toContain('at refund ');
  });

  it('names the first caller in an error that several calls share', async () => {
    afterCalls(0);
    const pool = open();
    pool.pause();
    async function checkout(): Promise<void> {
      await pool.run('wait');
    }
    async function refund(): Promise<void> {
      await pool.run('wait');
    }
    const errors = Promise.all([errorOf(checkout()), errorOf(refund())]);
    await pool.close({ waiting: 'cancel' });
    const [first, second] = await errors;
    expect(second).toBe(first);
    expect(first.stack).toMatch(/at (async )?checkout /);
  });

  it('keeps the first caller in an error that is passed on to another call', async () => {
    afterCalls(0);
    const pool = open();
    const checkout = (): Promise<unknown> => pool.run('throw');
    const error = await errorOf(solveAll(pool, [''], { processResult: checkout }));
    expect(error.stack).toContain('at checkout ');
  });

  it.each([
    ['WorkerLostError', 'any.worker.mjs'],
    ['SpawnError', 'startup/throws-at-start.worker.mjs'],
  ])('names the caller in a %s', async (name, file) => {
    afterCalls(0);
    const pool = closing(createPool<object, unknown>(fixture(file), { size: 1 }));
    const checkout = (): Promise<unknown> => pool.run({ do: 'exit', code: 3 }, { maxCrashes: 1 });
    expect(await errorOf(checkout())).toMatchObject({ name, stack: expect.stringContaining('at checkout ') });
  });
});
