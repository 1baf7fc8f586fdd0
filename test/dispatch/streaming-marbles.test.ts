import { createPool, workerPool } from 'rearguard';
import { inlineWorker, type LinkFault } from 'rearguard/testing';
import { concat, delay, interval, map, NEVER, of, take, throwError, timer } from 'rxjs';
import { TestScheduler } from 'rxjs/testing';
import { describe, expect, it } from 'vitest';
import { all } from '../support/pools.js';
import { solveOn } from '../support/solve-on.js';

function marbles(test: (helpers: Parameters<Parameters<TestScheduler['run']>[0]>[0]) => void): void {
  new TestScheduler((actual, expected) => expect(actual).toEqual(expected)).run(test);
}

/** Emits a letter three times, five frames apart, starting at once. */
const thrice = inlineWorker((letter: string) =>
  timer(0, 5).pipe(
    take(3),
    map((n) => `${letter}${n}`),
  ),
);
const VALUES = { a: 'a0', b: 'a1', c: 'a2', x: 'b0', y: 'b1', z: 'b2' };

describe('tasks that return an Observable, in virtual time', () => {
  it('emit results as they are produced, and the workerPool completes after the last', () =>
    marbles(({ cold, expectObservable }) => {
      const scheduler = cold<string>('a|');
      expectObservable(workerPool({ scheduler, worker: thrice, size: 1 })).toBe('a----b----(c|)', VALUES);
    }));

  it('run sequentially in one slot', () =>
    marbles(({ expectObservable }) => {
      const one$ = workerPool({ scheduler: ['a', 'b'], worker: thrice, size: 1 });
      expectObservable(one$).toBe('a----b----(cx)-y----(z|)', VALUES);
    }));

  it('are cancelled on unsubscription', () =>
    marbles(({ cold, expectObservable, expectSubscriptions }) => {
      const ticks = cold<string>('a--b--c--|', VALUES);
      const worker = inlineWorker((_: string) => ticks);
      expectObservable(workerPool({ scheduler: ['a'], worker, size: 1 }), '----!').toBe('a--b', VALUES);
      expectSubscriptions(ticks.subscriptions).toBe('^---!');
    }));

  it('are unsubscribed from at their timeout, which errors the workerPool', () =>
    marbles(({ cold, expectObservable, expectSubscriptions }) => {
      const ticks = cold<string>('a--b--c--|', VALUES);
      const worker = inlineWorker((_: string) => ticks);
      const error = expect.objectContaining({ name: 'TaskTimeoutError' });
      expectObservable(workerPool({ scheduler: ['a'], worker, size: 1, timeout: 5 })).toBe('a--b-#', VALUES, error);
      expectSubscriptions(ticks.subscriptions).toBe('^----!');
    }));

  it('are retried after an error, skipping the results that were delivered', () =>
    marbles(({ expectObservable }) => {
      const worker = inlineWorker((_: string, { attempt }) => {
        const first$ = of('a0', 'a1').pipe(delay(1));
        return attempt === 1
          ? concat(
              first$,
              throwError(() => new Error('no')),
            )
          : concat(first$, of('a2'));
      });
      const pool$ = workerPool({ scheduler: ['a'], worker, size: 1, retry: { count: 1, delay: 3 } });
      expectObservable(pool$).toBe('-(ab)(c|)', VALUES);
    }));
});

describe('with faults of the link', () => {
  const solve = (count: number) =>
    inlineWorker(
      function* (_: string) {
        for (let n = 0; n < count; n++) yield n;
      },
      {},
      { faults },
    );
  let faults: LinkFault[];

  it('a duplicated result message is delivered once', async () => {
    faults = [2, 3, 4, 5].map((frame) => ({ frame, direction: 'from-worker', do: 'duplicate' }));
    expect(await all(workerPool({ scheduler: ['a'], worker: solve(40), size: 1 }))).toEqual([...Array(40).keys()]);
  });

  it('duplicated credit is granted once', async () => {
    faults = [2, 3].map((frame) => ({ frame, direction: 'to-worker', do: 'duplicate' }));
    expect(await all(workerPool({ scheduler: ['a'], worker: solve(400), size: 1 }))).toEqual([...Array(400).keys()]);
  });

  it.each([2, 3, 4, 5])('a worker that crashes at message %i neither loses nor duplicates a result', async (frame) => {
    faults = [{ frame, direction: 'from-worker', do: 'crash', worker: 1 }];
    expect(await all(workerPool({ scheduler: ['a'], worker: solve(300), size: 1 }))).toEqual([...Array(300).keys()]);
  });
});

it('buffers at most queueCapacity plus its slots of results across concurrent tasks', async () => {
  let made = 0;
  let taken = 0;
  let most = 0;
  const pool = createPool(
    inlineWorker(async function* (count: number) {
      for (let n = 0; n < count; n++) {
        made++;
        most = Math.max(most, made - taken);
        yield n;
      }
    }),
    { size: 3, concurrencyPerWorker: 3, queueCapacity: 1 },
  );
  const tasks = [...Array(60).keys()].map((n) => (n * 7) % 12);
  const results = await all(
    solveOn(pool, tasks, {
      async processResult() {
        await new Promise((resolve) => setImmediate(resolve));
        taken++;
      },
    }),
  );
  expect(results).toHaveLength(tasks.reduce((sum, count) => sum + count, 0));
  expect(most).toBeLessThanOrEqual(1 + 9);
  await pool.close();
});

it('starts other tasks while endless ones wait for a slow consumer', async () => {
  const pool = createPool(
    inlineWorker((task: string) => (task === 'endless' ? interval(0).pipe(map(String)) : of(task))),
    { size: 2, queueCapacity: 2 },
  );
  const singles = [...Array(20).keys()].map((n) => `single ${n}`);
  const slowly = async (result: string): Promise<string> => {
    await new Promise((resolve) => setImmediate(resolve));
    return result;
  };
  const seen = new Set<string>();
  await solveOn(pool, concat(of('endless', ...singles), NEVER), { processResult: slowly })
    .pipe(take(300))
    .forEach((result) => void seen.add(result));
  expect([...seen].filter((result) => result.startsWith('single'))).toHaveLength(20);
  await pool.close();
});
