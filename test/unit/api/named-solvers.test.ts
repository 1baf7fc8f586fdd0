import { createPool, pullFrom, sharedPool, solveWith, workerPool } from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import type { TaskContext } from 'rearguard/worker';
import { exposeSolvers } from 'rearguard/worker';
import { lastValueFrom, of, toArray } from 'rxjs';
import { expect, onTestFinished, test, vi } from 'vitest';
import { all, latest } from '../../support/pools.js';

const solvers = {
  double: (n: number) => 2 * n,
  parse: (text: string): unknown => JSON.parse(text),
  *countDown(n: number, { enqueue }: TaskContext<number>) {
    if (n > 1) enqueue(n - 1);
    yield* [n, n];
  },
};

function open(options = {}) {
  const pool = createPool(inlineWorker(solvers), { size: 1, ...options });
  onTestFinished(() => pool.close());
  return pool;
}

test('calls, streams and child tasks reach the solver that they name', async () => {
  const pool = open();
  const { double } = await Promise.resolve(pool.call);
  expect(await Promise.all([double(2), pool.run('[1]', { solver: 'parse' })])).toEqual([4, [1]]);
  expect(await all(pullFrom([2]).pipe(solveWith(pool, { solver: 'countDown' })))).toEqual([2, 2, 1, 1]);
  expect(await all(of(3).pipe(solveWith(pool, { solver: 'double' })))).toEqual([6]);
  expect(await all(workerPool({ scheduler: [4], worker: exposeSolvers(solvers), solver: 'double' }))).toEqual([8]);
});

test.each([
  ['doubled', 'solver must be one of double, parse, countDown: got "doubled"; did you mean "double"?'],
  ['toString', 'solver must be one of double, parse, countDown: got "toString"'],
  [undefined, 'solver is missing: give one of double, parse, countDown'],
])('the name %s is refused before and after a worker has started, and other tasks go on', async (name, message) => {
  const pool = open();
  const options = { solver: name as 'double' };
  for (let round = 0; round < 2; round++) {
    const refused = { reason: { name: 'OptionError', option: 'solver', message } };
    const ends = await Promise.allSettled([
      pool.run(1, options),
      lastValueFrom(pullFrom([1]).pipe(solveWith(pool, { ...options, ordered: true }), toArray())),
      pool.call.double(1),
    ]);
    expect(ends).toMatchObject([refused, refused, { value: 2 }]);
  }
});

test('a name is refused if the only solver has none, and in the options of pool.call', async () => {
  const solve = vi.fn();
  await expect(all(workerPool({ scheduler: [1], worker: inlineWorker(solve), solver: 'a' }))).rejects.toThrow(
    'solver must be left out',
  );
  expect(solve).not.toHaveBeenCalled();
  await expect(open().call.double(1, { solver: 'parse' } as never)).rejects.toThrow('left out in call.double()');
  await expect(open().run<'double'>(1, { name: 'double' } as never)).rejects.toThrow('did you mean "solver"');
});

test.each([{}, null, solvers.double, { a: 1 }, { '': solvers.double }])('exposeSolvers refuses %j', (given) => {
  expect(() => exposeSolvers(given as never)).toThrow(/^exposeSolvers: /);
});

test('the status counts and measures each solver apart', async () => {
  const pool = open();
  const measuring = pool.status$.subscribe();
  await Promise.allSettled([
    pool.call.double(1),
    lastValueFrom(pullFrom([1, 2]).pipe(solveWith(pool, { ordered: true, solver: 'double' }), toArray())),
    pool.call.parse('{', { retry: 1 }),
  ]);
  await lastValueFrom(pullFrom([]).pipe(solveWith(pool, { ordered: true, solver: 'countDown' }), toArray()));
  measuring.unsubscribe();
  expect(latest(pool.status$)).toMatchObject({
    total: 4,
    solvers: {
      double: { pulled: 3, done: 3, failed: 0, runTime: { max: expect.any(Number) } },
      parse: { pulled: 1, done: 0, failed: 1, retried: 1 },
      countDown: { pulled: 0, runTime: undefined },
    },
  });
});

test('a call does not wait behind the calls of another solver', async () => {
  const pool = open({ batch: 1 });
  const order: unknown[] = [];
  const calls = [...Array.from({ length: 20 }, () => pool.call.double(1)), pool.call.parse('0')];
  await Promise.all(calls.map(async (call) => order.push(await call)));
  expect(order.indexOf(0)).toBeLessThan(10);
});

test('maxQueue counts the calls of all solvers, and a signal cancels only its own', async () => {
  const pool = open({ maxQueue: 1 });
  const controller = new AbortController();
  const calls = [pool.call.double(1), pool.call.parse('0', { signal: controller.signal }), pool.call.countDown(1)];
  controller.abort();
  expect(await Promise.allSettled(calls)).toMatchObject([
    { value: 2 },
    { reason: { name: 'AbortError' } },
    { reason: { name: 'QueueFullError' } },
  ]);
});

test('a shared pool is replaced when one of its solvers has changed', async () => {
  const shared = (solve: (n: number) => number) => sharedPool('named', () => createPool(inlineWorker({ solve })));
  const [first, same, other] = [shared(solvers.double), shared(solvers.double), shared((n) => n)];
  await Promise.all([first.close(), other.close()]);
  expect([same === first, other === first]).toEqual([true, false]);
});
