import { join } from 'node:path';
import {
  createPool,
  namedSolver,
  type Pool,
  pullFrom,
  sharedPool,
  solveWith,
  spreadArgs,
  withPayload,
  workerPool,
} from 'rearguard';
import { fileJournal } from 'rearguard/journal';
import { inlineWorker } from 'rearguard/testing';
import { exposeSolvers, type TaskContext } from 'rearguard/worker';
import { lastValueFrom, of, toArray } from 'rxjs';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { folder, saving } from '../support/journaled.js';
import { expectNothingLeftBehind } from '../support/leaks.js';
import { all, fixture, latest } from '../support/pools.js';

describe('named solvers', () => {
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

  it('calls, streams and child tasks reach the solver that they name', async () => {
    const pool = open();
    expect(await Promise.all([pool.solver('double').run(2), pool.solver('parse').run('[1]')])).toEqual([4, [1]]);
    expect(await all(pullFrom([2]).pipe(solveWith(pool.solver('countDown'))))).toEqual([2, 2, 1, 1]);
    expect(await all(of(3).pipe(solveWith(pool.solver('double'))))).toEqual([6]);
    expect(await all(workerPool({ scheduler: [4], worker: namedSolver(exposeSolvers(solvers), 'double') }))).toEqual([
      8,
    ]);
  });

  it.each([
    ['doubled', 'solver must be one of double, parse, countDown: got "doubled"; did you mean "double"?'],
    ['toString', 'solver must be one of double, parse, countDown: got "toString"'],
    [undefined, 'solver is missing: pass one of double, parse, countDown to pool.solver(), namedSolver() or --solver'],
  ])(
    'the name %s is rejected before and after a worker has started, and other tasks continue',
    async (name, message) => {
      const pool = open();
      const selected = (name ? pool.solver(name as 'double') : pool) as Pool<unknown, unknown>;
      for (let round = 0; round < 2; round++) {
        const refused = { reason: { name: 'OptionError', option: 'solver', message } };
        const ends = await Promise.allSettled([
          selected.run(1),
          lastValueFrom(pullFrom([1]).pipe(solveWith(selected), toArray())),
          pool.solver('double').run(1),
        ]);
        expect(ends).toMatchObject([refused, refused, { value: 2 }]);
      }
    },
  );

  it('a name is rejected if the only solver has none, and in the options of run', async () => {
    const solve = vi.fn();
    await expect(all(workerPool({ scheduler: [1], worker: namedSolver(inlineWorker(solve), 'a') }))).rejects.toThrow(
      'solver must be omitted',
    );
    expect(solve).not.toHaveBeenCalled();
    const double = open().solver('double');
    await expect(double.run(1, { name: 'parse' } as never)).rejects.toThrow('pool.solver(name)');
  });

  it.each([{}, null, solvers.double, { a: 1 }, { '': solvers.double }])('exposeSolvers rejects %j', (given) => {
    expect(() => exposeSolvers(given as never)).toThrow(/^exposeSolvers: /);
  });

  it('the status counts and measures each solver separately', async () => {
    const pool = open();
    const measuring = pool.status$.subscribe();
    await Promise.allSettled([
      pool.solver('double').run(1),
      lastValueFrom(pullFrom([1, 2]).pipe(solveWith(pool.solver('double'), { ordered: true }), toArray())),
      pool.solver('parse').run('{', { retry: 1 }),
    ]);
    await lastValueFrom(pullFrom([]).pipe(solveWith(pool.solver('countDown'), { ordered: true }), toArray()));
    measuring.unsubscribe();
    expect(latest(pool.status$)).toMatchObject({
      total: 4,
      solvers: {
        double: { pulled: 3, done: 3, failed: 0, runTime: { max: expect.any(Number) } },
        parse: { pulled: 1, done: 0, failed: 1, retried: 1 },
        countDown: { pulled: 0, waitTime: undefined, runTime: undefined },
      },
    });
  });

  it('a call does not wait behind the calls of another solver', async () => {
    const pool = open();
    const order: unknown[] = [];
    const calls = [...Array.from({ length: 20 }, () => pool.solver('double').run(1)), pool.solver('parse').run('0')];
    await Promise.all(calls.map(async (call) => order.push(await call)));
    expect(order.indexOf(0)).toBeLessThan(10);
  });

  it('maxQueue counts the calls of all solvers, and a signal cancels only its own', async () => {
    const pool = open({ maxQueue: 1 });
    const controller = new AbortController();
    const calls = [
      pool.solver('double').run(1),
      pool.solver('parse').run('0', { signal: controller.signal }),
      pool.solver('countDown').run(1),
    ];
    controller.abort();
    expect(await Promise.allSettled(calls)).toMatchObject([
      { value: 2 },
      { reason: { name: 'AbortError' } },
      { reason: { name: 'QueueFullError' } },
    ]);
  });

  it('a shared pool is not reused when one of its solvers has changed', async () => {
    const shared = (solve: (n: number) => number) => sharedPool('named', () => createPool(inlineWorker({ solve })));
    const [first, same, other] = [shared(solvers.double), shared(solvers.double), shared((n) => n)];
    await Promise.all([first.close(), other.close()]);
    expect([same === first, other === first]).toEqual([true, false]);
  });

  it('a view shares the lifetime of its pool, and leaves its solver unchanged', async () => {
    const pool = createPool(namedSolver(inlineWorker(solvers), 'double'), { size: 1 });
    const parse = pool.solver('parse');
    expect(await Promise.all([parse.run('3'), pool.run(3)])).toEqual([3, 6]);
    await parse.close();
    await expect(pool.run(1)).rejects.toMatchObject({ name: 'PoolClosedError' });
  });

  it('a shared pool is replaced when another solver is selected', async () => {
    const shared = (name: 'double' | 'countDown') =>
      sharedPool('selected', () => createPool(namedSolver(inlineWorker(solvers), name)));
    const [first, same, other] = [shared('double'), shared('double'), shared('countDown')];
    await Promise.all([first.close(), other.close()]);
    expect([same === first, other === first]).toEqual([true, false]);
  });

  it('nested payloads apply from the outside in, and keep the selected solver', async () => {
    for (const double of [open().solver('double'), namedSolver(inlineWorker(solvers), 'double')]) {
      const ofText = withPayload(double, (text: string) => text.length);
      const ofMessage = withPayload(ofText, ({ body }: { body: string }) => body);
      expect(await all(of({ body: 'abc' }).pipe(solveWith(ofMessage)))).toEqual([6]);
    }
  });

  it.each<[string, (pool: never) => unknown]>([
    ['solver must be a string: got undefined', (pool: Pool<0, 0>) => pool.solver(undefined as never)],
    ['solver must be a string: got 1', () => namedSolver(inlineWorker(solvers), 1 as never)],
    ['not a pool: use pool.solver(name)', (pool) => namedSolver(pool, 'double')],
    ['not a pool: use createPool(spreadArgs(worker))', (pool) => spreadArgs(pool)],
    ['not a pool: use solveWith(pool)', (pool) => workerPool({ scheduler: [], worker: withPayload(pool, String) })],
    ['payload must be a function', (pool) => withPayload(pool, 'data' as never)],
    ['create the pool first', () => createPool(withPayload(inlineWorker(solvers.double), Number))],
  ])('a misused adapter throws "%s"', (message, misuse) => {
    expect(() => misuse(open() as never)).toThrow(message);
  });
});

describe('named solvers on real workers', () => {
  expectNothingLeftBehind();

  const named = fixture('pool/named.worker.mjs');

  describe.each(['thread', 'process'] as const)('in a %s', (isolation) => {
    const options = { isolation, size: 1 } as const;

    it('a task reaches its solver, even after a worker crash', async () => {
      const pool = createPool<number, number>(named, options);
      const ends = await Promise.allSettled(
        ['double', 'negate', 'survive', 'other'].map((solver) => pool.solver(solver).run(3)),
      );
      await pool.close();
      expect(ends).toMatchObject([{ value: 6 }, { value: -3 }, { value: 3 }, { reason: { name: 'OptionError' } }]);
    });
  });

  describe('a journal', () => {
    it('does not resume with a different solver', async () => {
      const path = join(folder(), 'journal');
      const worker = inlineWorker({ a: (n: number) => n, b: (n: number) => -n });
      const run = (solver: 'a' | 'b') =>
        all(
          workerPool({
            scheduler: [1],
            worker: namedSolver(worker, solver),
            journal: fileJournal(path, { id: String, replay: 'none' }),
          }).pipe(saving()),
        );
      await expect(run('c' as 'a')).rejects.toThrow('solver must be one of a, b');
      expect([await run('a'), await run('a')]).toEqual([[1], []]);
      await expect(run('b')).rejects.toThrow('[a function, solver "a"], not [a function, solver "b"]');
    });
  });
});
