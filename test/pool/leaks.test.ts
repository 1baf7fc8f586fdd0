import { getEventListeners } from 'node:events';
import { Readable } from 'node:stream';
import { setImmediate as turn } from 'node:timers/promises';
import { Worker } from 'node:worker_threads';
import { drainOnSignals, type Pool, workerPool } from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import { EMPTY, lastValueFrom, NEVER, Observable, of, Subject, type Subscriber, take } from 'rxjs';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { fromDemand } from '../../src/index.js';
import type { Scheduler } from '../../src/options/scheduler-types.js';
import { createPool } from '../../src/pool/create-pool.js';
import { solveWith } from '../../src/pool/solve-with.js';
import { openInline } from '../support/inline-pool.js';
import {
  browserObservable,
  draftObservable,
  type Ending,
  OldController,
  oldRxObservable,
} from '../support/interop-fakes.js';
import { expectNothingLeftBehind } from '../support/leaks.js';
import { fixture, type TestTask } from '../support/pools.js';
import { iterateOn, outcomesOn, solveOn } from '../support/solve-on.js';

/** A solver whose behaviour depends on the task. */
const solver = inlineWorker((task: unknown, { signal }) => {
  if (task === 'throw') throw new Error('as asked');
  if (task === 'wait') return new Promise((_, reject) => signal.addEventListener('abort', () => reject(signal.reason)));
  return task;
});

describe('calls', () => {
  interface Scene {
    readonly pool: Pool<unknown, unknown>;
    readonly signal: AbortSignal;
    abort(): void;
  }

  const CALLS: [string, (scene: Scene) => Promise<unknown>][] = [
    ['it was solved', ({ pool, signal }) => pool.run(1, { signal })],
    ['its solver throws', ({ pool, signal }) => pool.run('throw', { signal })],
    ['it cannot be cloned', ({ pool, signal }) => pool.run(() => 1, { signal })],
    ['it is retried', ({ pool, signal }) => pool.run('throw', { signal, retry: { count: 1, delay: 1 } })],
    [
      'its retry policy throws',
      ({ pool, signal }) => {
        const shouldRetry = (): never => {
          throw new Error('no rule');
        };
        return pool.run('throw', { signal, retry: { count: 1, shouldRetry } });
      },
    ],
    ['it times out', ({ pool, signal }) => pool.run('wait', { signal, timeout: 1 })],
    [
      'the signal was aborted before',
      ({ pool, signal, abort }) => {
        abort();
        return pool.run(1, { signal });
      },
    ],
    [
      'the signal was aborted while it waited',
      ({ pool, signal, abort }) => {
        pool.pause();
        const call = pool.run(1, { signal });
        abort();
        return call;
      },
    ],
    [
      'the signal was aborted while it ran',
      async ({ pool, signal, abort }) => {
        const call = pool.run('wait', { signal });
        call.catch(() => undefined);
        await turn();
        abort();
        return call;
      },
    ],
    [
      'the signal was aborted while it waited for its next attempt',
      async ({ pool, signal, abort }) => {
        const call = pool.run('throw', { signal, retry: { count: 1, delay: 60_000 } });
        call.catch(() => undefined);
        await turn();
        await turn();
        abort();
        return call;
      },
    ],
    [
      'the signal was aborted while it was cloned',
      ({ pool, signal, abort }) => {
        const task = {
          get value() {
            abort();
            return 1;
          },
        };
        return pool.run(task, { signal });
      },
    ],
    [
      'the pool was closed before',
      async ({ pool, signal }) => {
        await pool.close();
        return pool.run(1, { signal });
      },
    ],
    [
      'the pool was terminated',
      ({ pool, signal }) => {
        const call = pool.run('wait', { signal });
        call.catch(() => undefined);
        return pool.terminate().then(() => call);
      },
    ],
    [
      'another call with the same signal continues',
      async ({ pool, signal, abort }) => {
        const first = pool.run(1, { signal });
        const other = pool.run('wait', { signal });
        other.catch(() => undefined);
        await first.catch(() => undefined);
        abort();
        return other;
      },
    ],
  ];

  const SIGNALS: [string, () => { signal: AbortSignal; abort(): void; left(): number }][] = [
    [
      'a signal',
      () => {
        const controller = new AbortController();
        const { signal } = controller;
        return { signal, abort: () => controller.abort(), left: () => getEventListeners(signal, 'abort').length };
      },
    ],
    [
      'a signal without a reason',
      () => {
        const controller = new OldController();
        const signal = controller.signal as unknown as AbortSignal;
        return { signal, abort: () => controller.abort(), left: () => controller.signal.listeners.length };
      },
    ],
  ];

  describe.each(SIGNALS)('no listener leaks on %s', (_, make) => {
    expectNothingLeftBehind();

    it.each(CALLS)('of a call, when %s', async (_, path) => {
      const { signal, abort, left } = make();
      const pool = createPool(solver, { size: 1, stopTimeout: 50, gracePeriod: 1 });
      await path({ pool, signal, abort }).catch(() => undefined);
      await turn();
      expect(left()).toBe(0);
      await pool.terminate();
    });
  });
});

describe('streams', () => {
  /** A user-supplied object that outlives the stream. */
  interface Thing {
    readonly scheduler: Scheduler<unknown>;
    /** Returns what the stream has left on the object. */
    left(): unknown;
  }

  type Make = (values: readonly unknown[], ending: Ending) => Thing;

  const broken = new Error('broken');

  function rx(values: readonly unknown[], ending: Ending) {
    let open = 0;
    const observable$ = new Observable((subscriber: Subscriber<unknown>) => {
      open++;
      subscriber.add(() => open--);
      for (const value of values) subscriber.next(value);
      if (ending === 'ends') subscriber.complete();
      if (ending === 'fails') subscriber.error(broken);
    });
    return { observable$, left: () => open };
  }

  function counted(make: () => object & { readonly open: number }): Thing {
    const made = make();
    return { scheduler: made as Scheduler<unknown>, left: () => made.open };
  }

  const never = new Promise<never>(() => undefined);

  function asyncIterator(values: readonly unknown[], ending: Ending, count: (change: number) => void) {
    return (): AsyncIterator<unknown> => {
      count(1);
      const left = [...values];
      let isOpen = true;
      const close = () => {
        if (isOpen) count(-1);
        isOpen = false;
        return { done: true, value: undefined } as const;
      };
      return {
        async next() {
          if (left.length > 0) return { done: false, value: left.shift() };
          if (ending === 'stays') return never;
          close();
          if (ending === 'fails') throw broken;
          return { done: true, value: undefined };
        },
        return: async () => close(),
      };
    };
  }

  const THINGS: [string, Make][] = [
    [
      'an Observable',
      (values, ending) => {
        const { observable$, left } = rx(values, ending);
        return { scheduler: observable$, left };
      },
    ],
    [
      'the Observable of fromDemand',
      (values, ending) => {
        const { observable$, left } = rx(values, ending);
        let demanded = 0;
        const scheduler = fromDemand((demand$) => {
          demanded++;
          const demand = demand$.subscribe();
          demand.add(() => demanded--);
          // The demand subscription stays open until the demand completes.
          return observable$;
        });
        return { scheduler, left: () => left() + demanded };
      },
    ],
    ["the browser's Observable", (values, ending) => counted(() => browserObservable(values, ending))],
    ['a TC39 draft Observable', (values, ending) => counted(() => draftObservable(values, ending))],
    ['an Observable of RxJS 6', (values, ending) => counted(() => oldRxObservable(values, ending))],
    [
      'a Node stream',
      (values, ending) => {
        // The custom iterator adds no listeners. Node's own iterator leaves its listeners on a stream that it destroys.
        const stream = Object.assign(new Readable({ objectMode: true, read: () => undefined }), {
          [Symbol.asyncIterator]: asyncIterator(values, ending, () => undefined),
        });
        const left = () => stream.eventNames().map((name) => [name, stream.listenerCount(name)]);
        return { scheduler: stream as AsyncIterable<unknown>, left };
      },
    ],
    [
      'a web stream',
      (values, ending) => {
        const stream = new ReadableStream<unknown>({
          start(controller) {
            for (const value of values) controller.enqueue(value);
            if (ending === 'ends') controller.close();
          },
          pull(controller) {
            if (ending === 'fails') controller.error(broken);
          },
        });
        return { scheduler: stream, left: () => stream.locked };
      },
    ],
    [
      'an async iterable',
      (values, ending) => {
        let open = 0;
        const count = (change: number) => {
          open += change;
        };
        return { scheduler: { [Symbol.asyncIterator]: asyncIterator(values, ending, count) }, left: () => open };
      },
    ],
    [
      'an iterable',
      (values, ending) => {
        let open = 0;
        const scheduler: Iterable<unknown> = {
          *[Symbol.iterator]() {
            open++;
            try {
              yield* values;
              // More tasks than the pool has room for, but not endless: the scheduler must end when the pool is closed.
              if (ending === 'stays') for (let more = 0; more < 100; more++) yield more;
              if (ending === 'fails') throw broken;
            } finally {
              open--;
            }
          },
        };
        return { scheduler, left: () => open };
      },
    ],
  ];

  interface Scene {
    readonly make: Make;
    readonly pool: Pool<unknown, unknown>;
    readonly controller: AbortController;
    readonly signal: AbortSignal;
    /** Every object that the test made. */
    readonly things: Thing[];
    scheduler(values: readonly unknown[], ending?: Ending): Scheduler<unknown>;
  }

  const over = (made$: Observable<unknown>): Promise<void> =>
    new Promise((resolve) => made$.subscribe({ complete: resolve, error: () => resolve() }));

  const RUN = { worker: solver, size: 1, stopTimeout: 50 };
  const uncloneable = (): void => undefined;

  /** The ways in which a stream can end. */
  const PATHS: [string, (scene: Scene) => Promise<unknown> | unknown][] = [
    ['it was empty', ({ pool, signal, scheduler }) => over(solveOn(pool, scheduler([]), { signal }))],
    ['it was solved', ({ pool, signal, scheduler }) => over(solveOn(pool, scheduler([1, 2, 3]), { signal }))],
    [
      'its outcomes were delivered',
      ({ pool, signal, scheduler }) => over(outcomesOn(pool, scheduler([1, 'throw']), { signal })),
    ],
    [
      'its results were delivered in order',
      ({ pool, signal, scheduler }) => over(solveOn(pool, scheduler([1, 2]), { signal, ordered: true })),
    ],
    ['it was empty, with outcomes', ({ pool, signal, scheduler }) => over(outcomesOn(pool, scheduler([]), { signal }))],
    ['its scheduler failed', ({ pool, signal, scheduler }) => over(solveOn(pool, scheduler([1], 'fails'), { signal }))],
    [
      'its scheduler failed immediately',
      ({ pool, signal, scheduler }) => over(solveOn(pool, scheduler([], 'fails'), { signal })),
    ],
    [
      'its scheduler factory throws',
      ({ pool, signal }) =>
        over(
          solveOn(
            pool,
            () => {
              throw broken;
            },
            { signal },
          ),
        ),
    ],
    [
      'a task cannot be cloned',
      ({ pool, signal, scheduler }) => over(solveOn(pool, scheduler([uncloneable], 'stays'), { signal })),
    ],
    [
      'a task cannot be cloned, with dead letters',
      ({ pool, signal, scheduler }) =>
        over(solveOn(pool, scheduler([uncloneable]), { signal, deadLetters: { next: () => undefined } })),
    ],
    [
      'the observer of dead letters throws',
      ({ pool, signal, scheduler }) =>
        over(
          solveOn(pool, scheduler(['throw'], 'stays'), {
            signal,
            deadLetters: {
              next() {
                throw broken;
              },
            },
          }),
        ),
    ],
    [
      'the solver throws',
      ({ pool, signal, scheduler }) => over(solveOn(pool, scheduler(['throw'], 'stays'), { signal })),
    ],
    [
      'processResult throws',
      ({ pool, signal, scheduler }) =>
        over(
          solveOn(pool, scheduler([1], 'stays'), {
            signal,
            processResult() {
              throw broken;
            },
          }),
        ),
    ],
    [
      'processResult rejects',
      ({ pool, signal, scheduler }) =>
        over(solveOn(pool, scheduler([1], 'stays'), { signal, processResult: () => Promise.reject(broken) })),
    ],
    [
      'key returns a promise',
      ({ pool, signal, scheduler }) => over(solveOn(pool, scheduler([1], 'stays'), { signal, key: async () => 1 })),
    ],
    [
      'key throws',
      ({ pool, signal, scheduler }) =>
        over(
          solveOn(pool, scheduler([1], 'stays'), {
            signal,
            key() {
              throw broken;
            },
          }),
        ),
    ],
    [
      'its subscriber unsubscribed synchronously',
      ({ pool, signal, scheduler }) =>
        solveOn(pool, scheduler([1], 'stays'), { signal })
          .subscribe()
          .unsubscribe(),
    ],
    [
      'take(0)',
      ({ pool, signal, scheduler }) => over(solveOn(pool, scheduler([1], 'stays'), { signal }).pipe(take(0))),
    ],
    [
      'take(1)',
      ({ pool, signal, scheduler }) => over(solveOn(pool, scheduler([1, 2], 'stays'), { signal }).pipe(take(1))),
    ],
    [
      'its subscriber unsubscribed during a task',
      async ({ pool, signal, scheduler }) => {
        const subscription = solveOn(pool, scheduler(['wait'], 'stays'), { signal }).subscribe();
        await turn();
        subscription.unsubscribe();
      },
    ],
    [
      'the signal was aborted before',
      ({ pool, signal, controller, scheduler }) => {
        controller.abort();
        return over(solveOn(pool, scheduler([1], 'stays'), { signal }));
      },
    ],
    [
      'the signal was aborted by the scheduler factory',
      ({ pool, signal, controller, scheduler }) =>
        over(
          solveOn(
            pool,
            () => {
              controller.abort();
              return scheduler([1], 'stays') as Iterable<unknown>;
            },
            { signal },
          ),
        ),
    ],
    [
      'the signal was aborted while tasks ran',
      async ({ pool, signal, controller, scheduler }) => {
        const end = over(solveOn(pool, scheduler(['wait'], 'stays'), { signal }));
        await turn();
        controller.abort();
        await end;
      },
    ],
    [
      'the signal was aborted when results arrived',
      ({ pool, signal, controller, scheduler }) =>
        new Promise<void>((resolve) => {
          const end = { complete: resolve, error: () => resolve() };
          solveOn(pool, scheduler([1], 'stays'), { signal }).subscribe({ next: () => controller.abort(), ...end });
        }),
    ],
    [
      'the signal was aborted with the last result',
      ({ pool, signal, controller, scheduler }) =>
        new Promise<void>((resolve) => {
          const end = { complete: resolve, error: () => resolve() };
          solveOn(pool, scheduler([1]), { signal }).subscribe({ next: () => controller.abort(), ...end });
        }),
    ],
    [
      'the pool was closed',
      async ({ pool, signal, scheduler }) => {
        const end = over(solveOn(pool, scheduler([1], 'stays'), { signal }));
        await turn();
        await pool.close();
        await end;
      },
    ],
    [
      'the pool was closed before',
      async ({ pool, signal, scheduler }) => {
        await pool.close();
        await over(solveOn(pool, scheduler([1], 'stays'), { signal }));
      },
    ],
    [
      'the pool was terminated',
      async ({ pool, signal, scheduler }) => {
        const end = over(solveOn(pool, scheduler(['wait'], 'stays'), { signal }));
        await turn();
        await pool.terminate();
        await end;
      },
    ],
    [
      'a workerPool completed',
      ({ signal, scheduler }) => over(workerPool({ scheduler: scheduler([1, 2]), ...RUN, signal })),
    ],
    [
      'a workerPool had no tasks',
      ({ signal, scheduler }) => over(workerPool({ scheduler: scheduler([]), ...RUN, signal })),
    ],
    [
      'a workerPool failed',
      ({ signal, scheduler }) => over(workerPool({ scheduler: scheduler(['throw'], 'stays'), ...RUN, signal })),
    ],
    [
      'a workerPool was unsubscribed from',
      async ({ signal, scheduler }) => {
        const pool$ = workerPool({ scheduler: scheduler([1], 'stays'), ...RUN, signal });
        pool$.subscribe().unsubscribe();
        await pool$.terminate();
      },
    ],
    [
      'a workerPool was drained',
      async ({ signal, scheduler }) => {
        const pool$ = workerPool({ scheduler: scheduler([1], 'stays'), ...RUN, signal });
        const end = over(pool$);
        await turn();
        pool$.drain();
        await end;
      },
    ],
    [
      'a workerPool was aborted',
      async ({ signal, controller, scheduler }) => {
        const end = over(workerPool({ scheduler: scheduler(['wait'], 'stays'), ...RUN, signal }));
        await turn();
        controller.abort();
        await end;
      },
    ],
    ['the operator had an empty source', ({ pool, signal }) => over(EMPTY.pipe(solveWith(pool, { signal })))],
    [
      'iterate to the end',
      async ({ pool, signal, scheduler }) => {
        for await (const _ of iterateOn(pool, scheduler([1, 2]), { signal }));
      },
    ],
    [
      'iterate and break',
      async ({ pool, signal, scheduler }) => {
        for await (const _ of iterateOn(pool, scheduler([1, 2], 'stays'), { signal })) break;
      },
    ],
    [
      'iterate and throw',
      async ({ pool, signal, scheduler }) => {
        try {
          for await (const _ of iterateOn(pool, scheduler([1], 'stays'), { signal })) throw broken;
        } catch {
          // The error is expected.
        }
      },
    ],
    [
      'iterate with return() while next() is awaited',
      async ({ pool, signal, scheduler }) => {
        const iterator = iterateOn(pool, scheduler(['wait'], 'stays'), { signal });
        const next = iterator.next();
        await iterator.return?.();
        await next;
      },
    ],
    [
      'iterate without a next()',
      ({ pool, signal, scheduler }) => iterateOn(pool, scheduler([1]), { signal }).return?.(),
    ],
    [
      'iterate and abort',
      async ({ pool, signal, controller, scheduler }) => {
        const next = iterateOn(pool, scheduler(['wait'], 'stays'), { signal }).next();
        controller.abort();
        await next.catch(() => undefined);
      },
    ],
  ];

  function scene(make: Make): Scene {
    const things: Thing[] = [];
    const controller = new AbortController();
    return {
      make,
      controller,
      signal: controller.signal,
      things,
      pool: createPool(solver, { size: 1, stopTimeout: 50, queueCapacity: 4 }),
      scheduler(values, ending = 'ends') {
        const thing = make(values, ending);
        things.push(thing);
        return thing.scheduler;
      },
    };
  }

  const listenersOf = (signal: AbortSignal): number => getEventListeners(signal, 'abort').length;

  /** Values of `left()` that mean that nothing is left. */
  const NOTHING: unknown[] = [0, false, []];

  describe.each(THINGS)('no listener leaks on the signal or on %s when', (_, make) => {
    expectNothingLeftBehind();

    it.each(PATHS)('%s', async (_, path) => {
      const set = scene(make);
      await path(set);
      await set.pool.terminate();
      await turn();
      await turn();
      expect(listenersOf(set.signal)).toBe(0);
      for (const thing of set.things) expect(NOTHING).toContainEqual(thing.left());
    });
  });
});

describe('resource cleanup', () => {
  const worker = fixture('any.worker.mjs');
  const listeners = (signal: AbortSignal): number => getEventListeners(signal, 'abort').length;
  const handlers = (): number => process.listenerCount('SIGTERM') + process.listenerCount('SIGINT');

  const warnings: Error[] = [];
  const warned = (warning: Error): void => void warnings.push(warning);
  beforeEach(() => {
    warnings.length = 0;
    process.on('warning', warned);
  });
  afterEach(async () => {
    // Node emits warnings in a later tick.
    await turn();
    process.off('warning', warned);
    expect(warnings).toEqual([]);
  });
  expectNothingLeftBehind();

  it('twelve pools that are drained on signals, twenty calls and streams on one signal: one listener each', async () => {
    const controller = new AbortController();
    const { signal } = controller;
    const before = handlers();
    const pools: Pool<TestTask, unknown>[] = Array.from({ length: 12 }, () => openInline({ size: 1 }));
    for (const pool of pools) drainOnSignals(pool);
    const ends = Array.from({ length: 20 }, (_, i) => [
      (pools[i % 12] as Pool<TestTask, unknown>).run({ do: 'untilAborted' }, { signal }),
      lastValueFrom(solveOn(pools[i % 12] as Pool<TestTask, unknown>, NEVER, { signal })),
    ]).flat();
    for (const end of ends) end.catch(() => undefined);
    expect(listeners(signal)).toBe(1);
    expect(handlers()).toBe(before + 2);
    controller.abort();
    for (const end of ends) await expect(end).rejects.toBe(signal.reason);
    expect(listeners(signal)).toBe(0);
    await Promise.all(pools.map((pool) => pool.terminate()));
    expect(handlers()).toBe(before);
  });

  it("the pool removes its listeners from a factory's worker after it has exited", async () => {
    const made: Worker[] = [];
    const create = () => {
      const one = new Worker(worker);
      made.push(one);
      return one;
    };
    await lastValueFrom(workerPool({ scheduler: of({ do: 'echo', value: 1 }), worker: create, size: 2 }));
    expect(made).toHaveLength(2);
    for (const one of made) expect(one.eventNames()).toEqual([]);
  });

  it('a signal that is aborted already: no thread is started, and a hot source not subscribed to', async () => {
    const made: unknown[] = [];
    const create = () => {
      made.push(1);
      return new Worker(worker);
    };
    const signal = AbortSignal.abort(new Error('not any more'));
    const hot$ = new Subject<unknown>();
    await expect(lastValueFrom(workerPool({ scheduler: hot$, worker: create, size: 2, signal }))).rejects.toBe(
      signal.reason,
    );
    expect(made).toEqual([]);
    expect(hot$.observed).toBe(false);
  });
});
