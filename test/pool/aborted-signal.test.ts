import { Readable } from 'node:stream';
import { inlineWorker } from 'rearguard/testing';
import { concat, defer, lastValueFrom, type Observable, of, range, Subject, startWith, tap } from 'rxjs';
import { describe, expect, it, vi } from 'vitest';
import { fromDemand, fromThread } from '../../src/index.js';
import { createPool } from '../../src/pool/create-pool.js';
import { solveWith } from '../../src/pool/solve-with.js';
import { workerPool } from '../../src/pool/worker-pool.js';
import type { Scheduler } from '../../src/scheduler/types.js';
import { browserObservable } from '../support/interop-fakes.js';
import { iterateOn, outcomesOn, solveOn } from '../support/solve-on.js';

const reason = new Error('not any more');
const worker = inlineWorker((n: number) => n);

function endless() {
  const pulled: number[] = [];
  const returned = vi.fn();
  const scheduler: Iterable<number> = {
    [Symbol.iterator]: () => ({
      next() {
        pulled.push(pulled.length);
        return { done: false, value: 1 };
      },
      return() {
        returned();
        return { done: true, value: undefined };
      },
    }),
  };
  return { pulled, returned, scheduler };
}

const why = (ended: Promise<unknown>): Promise<unknown> =>
  ended.then(
    () => 'no error',
    (error: unknown) => error,
  );

/** All entry points that take a scheduler and a signal. */
const ENTRIES: [string, (scheduler: Scheduler<number>, signal: AbortSignal) => Promise<unknown>][] = [
  ['solve', (scheduler, signal) => onPool((pool) => lastValueFrom(solveOn(pool, scheduler, { signal })))],
  ['outcomes', (scheduler, signal) => onPool((pool) => lastValueFrom(outcomesOn(pool, scheduler, { signal })))],
  ['iterate', (scheduler, signal) => onPool((pool) => iterateOn(pool, scheduler, { signal }).next())],
  ['workerPool', (scheduler, signal) => lastValueFrom(workerPool({ scheduler, worker, size: 1, signal }))],
];

async function onPool<V>(work: (pool: ReturnType<typeof createPool<number, number>>) => Promise<V>): Promise<V> {
  const pool = createPool(worker, { size: 1 });
  try {
    return await work(pool);
  } finally {
    await pool.close();
  }
}

describe.each(ENTRIES)('%s with a signal that is aborted already', (_, solve) => {
  const signal = AbortSignal.abort(reason);

  it('pulls nothing', async () => {
    const { pulled, scheduler } = endless();
    expect(await why(solve(scheduler, signal))).toBe(reason);
    expect(pulled).toEqual([]);
  });

  it('calls no function and opens no iterable', async () => {
    const make = vi.fn(() => [1]);
    const iterable = { [Symbol.iterator]: vi.fn() };
    expect(await why(solve(make, signal))).toBe(reason);
    expect(await why(solve(iterable, signal))).toBe(reason);
    expect(make).not.toHaveBeenCalled();
    expect(iterable[Symbol.iterator]).not.toHaveBeenCalled();
  });

  it('does not subscribe to an Observable', async () => {
    const subscribed = vi.fn(() => of(1));
    expect(await why(solve(defer(subscribed), signal))).toBe(reason);
    expect(await why(solve(fromDemand(subscribed), signal))).toBe(reason);
    expect(subscribed).not.toHaveBeenCalled();
  });

  it('does not touch source streams', async () => {
    const stream = Readable.from([1]);
    expect(await why(solve(stream, signal))).toBe(reason);
    expect(stream.destroyed).toBe(false);
    expect(stream.eventNames()).toEqual([]);
  });
});

describe('with a signal that is aborted already', () => {
  const signal = AbortSignal.abort(reason);

  it('a source that is piped through solveWith is not subscribed to', async () => {
    const hot$ = new Subject<number>();
    const seen = vi.spyOn(hot$, 'subscribe');
    await onPool((pool) => why(lastValueFrom(hot$.pipe(solveWith(pool, { signal })))));
    await why(lastValueFrom(hot$.pipe(solveWith(worker, { size: 1, signal }))));
    expect(seen).not.toHaveBeenCalled();
    expect(hot$.observed).toBe(false);
  });

  it('a workerPool starts no worker and stays inactive', async () => {
    const create = vi.fn();
    const pool$ = workerPool({ scheduler: [1], worker: create, size: 1, signal });
    const on: boolean[] = [];
    const watch = pool$.shared.isRunning$.subscribe((isOn) => on.push(isOn));
    expect(await why(lastValueFrom(pool$))).toBe(reason);
    watch.unsubscribe();
    expect(create).not.toHaveBeenCalled();
    expect(on).toEqual([false]);
  });

  it('a scheduler in a thread is not started', async () => {
    const tasks = vi.fn(() => [1]);
    await onPool((pool) => why(lastValueFrom(solveOn(pool, fromThread({ tasks }), { signal }))));
    expect(tasks).not.toHaveBeenCalled();
  });

  it('run() rejects without inspecting its task', async () => {
    const looked = vi.fn();
    const task = {
      get value() {
        looked();
        return 1;
      },
    };
    const pool = createPool(
      inlineWorker((given: object) => given),
      { size: 1 },
    );
    expect(await why(pool.run(task, { signal }))).toBe(reason);
    expect(looked).not.toHaveBeenCalled();
    await pool.close();
  });

  it('a stream on a closed pool still reports that the pool is closed', async () => {
    const pool = createPool(worker, { size: 1 });
    await pool.close();
    expect(await why(lastValueFrom(solveOn(pool, [1], { signal })))).toMatchObject({ name: 'PoolClosedError' });
  });
});

/** Schedulers that abort their own stream while it is being opened. */
describe.each([
  [
    'solve',
    (scheduler: Scheduler<number>, signal: AbortSignal) =>
      onPool((pool) => lastValueFrom(solveOn(pool, scheduler, { signal }))),
  ],
  [
    'workerPool',
    (scheduler: Scheduler<number>, signal: AbortSignal) =>
      lastValueFrom(workerPool({ scheduler, worker, size: 1, signal })),
  ],
] as const)('%s with a signal that is aborted while its scheduler is opened', (_, solve) => {
  /** Runs the scheduler and checks that the stream ended as it should. */
  async function aborting(scheduler: (abort: () => void) => Scheduler<number>): Promise<void> {
    const controller = new AbortController();
    const given = scheduler(() => controller.abort(reason));
    expect(await why(solve(given, controller.signal))).toBe(reason);
  }

  it('does not subscribe to the Observable that the aborting function returns', async () => {
    const subscribed = vi.fn(() => of(1));
    for (const make of [() => defer(subscribed), () => fromDemand(subscribed)]) {
      await aborting((abort) => () => {
        abort();
        return make();
      });
    }
    expect(subscribed).not.toHaveBeenCalled();
  });

  it('does not subscribe to a native Observable either', async () => {
    const pulled = vi.fn();
    const values = {
      *[Symbol.iterator]() {
        pulled();
        yield 1;
      },
    };
    await aborting((abort) => () => {
      abort();
      return browserObservable(values) as unknown as Observable<number>;
    });
    expect(pulled).not.toHaveBeenCalled();
  });

  it('starts no thread that the aborting function asks for', async () => {
    const tasks = vi.fn(() => [1]);
    await aborting((abort) => () => {
      abort();
      return fromThread({ tasks });
    });
    expect(tasks).not.toHaveBeenCalled();
  });

  it('releases what the aborting function returns, unread', async () => {
    const { pulled, returned, scheduler } = endless();
    await aborting((abort) => () => {
      abort();
      return scheduler;
    });
    expect(pulled).toEqual([]);
    expect(returned).toHaveBeenCalledTimes(1);

    const stream = Readable.from([1]);
    await aborting((abort) => () => {
      abort();
      return stream;
    });
    expect(stream.destroyed).toBe(true);

    const cancelled = vi.fn();
    const web = new ReadableStream<number>({ cancel: cancelled });
    await aborting((abort) => () => {
      abort();
      return web;
    });
    expect(cancelled).toHaveBeenCalledTimes(1);
    expect(web.locked).toBe(false);
  });

  it('pulls nothing from an iterable whose iterator aborts', async () => {
    const { pulled, returned, scheduler } = endless();
    await aborting((abort) => ({
      [Symbol.iterator]() {
        abort();
        return scheduler[Symbol.iterator]();
      },
    }));
    expect(pulled).toEqual([]);
    expect(returned).toHaveBeenCalledTimes(1);
  });

  it('pulls no more once the first value aborts', async () => {
    const pulled: number[] = [];
    await aborting(
      (abort) =>
        function* () {
          for (let n = 0; ; n++) {
            pulled.push(n);
            abort();
            yield n;
          }
        },
    );
    expect(pulled).toEqual([0]);
  });

  it('stops subscribing to a chain of Observables at the one that aborts', async () => {
    const hot$ = new Subject<number>();
    const beyond = vi.fn(() => of(3));
    await aborting((abort) =>
      concat(
        of(1),
        defer(() => {
          abort();
          return hot$;
        }),
        defer(beyond),
      ).pipe(startWith(0)),
    );
    expect(hot$.observed).toBe(false);
    expect(beyond).not.toHaveBeenCalled();
  });

  it('stops an infinite Observable', async () => {
    const seen: number[] = [];
    await aborting((abort) =>
      range(0, Number.MAX_SAFE_INTEGER).pipe(
        tap((n) => {
          seen.push(n);
          if (n === 9) abort();
        }),
      ),
    );
    expect(seen).toHaveLength(10);
  });

  it('completes the demand of a fromDemand that aborts, and does not subscribe to what it returns', async () => {
    const subscribed = vi.fn(() => of(1));
    const completed = vi.fn();
    await aborting((abort) =>
      fromDemand((demand$) => {
        demand$.subscribe({ complete: completed });
        abort();
        return defer(subscribed);
      }),
    );
    expect(subscribed).not.toHaveBeenCalled();
    expect(completed).toHaveBeenCalledTimes(1);
  });
});
