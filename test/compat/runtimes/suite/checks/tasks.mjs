import assert from 'node:assert/strict';
import { Readable } from 'node:stream';
import { threadId } from 'node:worker_threads';
import { createPool, OptionError, PoolClosedError, pullFrom, QueueFullError, solveWith, workerPool } from 'rearguard';
import { filter, firstValueFrom, from, lastValueFrom, toArray } from 'rxjs';
import { actions, all, errorOf, gate, isolation, outcomesOf, status, withPool, withSharedPool } from '../support.mjs';

const echo = (value) => ({ do: 'echo', value });
const numbers = Array.from({ length: 200 }, (_, n) => n);

export const checks = {
  'a pool solves a task in a dedicated thread': () =>
    withSharedPool(async (pool) => {
      assert.equal(await pool.run({ do: 'double', value: 21 }), 42);
      assert.notEqual(await pool.run({ do: 'thread' }), `${process.pid} ${threadId}`);
    }),

  'many calls share the workers, and each gets its own result': () =>
    withSharedPool(async (pool) => {
      const results = await Promise.all(numbers.map((n) => pool.run({ do: 'double', value: n })));
      assert.deepEqual(
        results,
        numbers.map((n) => n * 2),
      );
    }),

  'the workers of a pool run at the same time': () =>
    withSharedPool(async (pool) => {
      // A process that blocks cannot give a task back to one that starts later.
      await firstValueFrom(pool.quorum$.pipe(filter(({ allIdle }) => allIdle)));
      const both = gate();
      const held = [1, 2].map((value) => pool.run({ do: 'hold', gate: both.cells, value }));
      await both.arrived(2);
      both.open();
      assert.deepEqual(await Promise.all(held), [1, 2]);
    }),

  'a stream has a result for each task, and then completes': () =>
    withSharedPool(async (pool) => {
      const results = await all(pullFrom(numbers.map(echo)).pipe(solveWith(pool)));
      assert.deepEqual(
        results.sort((a, b) => a - b),
        numbers,
      );
    }),

  'undefined, null, false, zero and an empty string are results like any other': () =>
    withSharedPool(async (pool) => {
      const values = [undefined, null, false, 0, ''];
      assert.deepEqual(await all(pullFrom(values.map(echo)).pipe(solveWith(pool, { ordered: true }))), values);
    }),

  'a stream without tasks completes': () =>
    withSharedPool(async (pool) => {
      assert.deepEqual(await all(pullFrom([]).pipe(solveWith(pool))), []);
    }),

  'workerPool starts nothing before someone subscribes': async () => {
    let wasRead = false;
    const results$ = workerPool({
      *scheduler() {
        wasRead = true;
        yield echo(1);
      },
      worker: actions,
      size: 1,
      isolation,
    });
    const { phase, workers } = await status(results$);
    assert.deepEqual([phase, workers.length, wasRead], ['new', 0, false]);
    assert.deepEqual(await all(results$), [1]);
  },

  'workerPool completes only when all its workers have stopped': async () => {
    const results$ = workerPool({ scheduler: numbers.map(echo), worker: actions, size: 2, isolation });
    let quorum;
    const watching = results$.quorum$.subscribe((latest) => (quorum = latest));
    const atTheEnd = await new Promise((resolve, reject) =>
      results$.subscribe({ error: reject, complete: () => resolve(quorum) }),
    );
    watching.unsubscribe();
    assert.equal(atTheEnd.allStopped, true);
    const states = atTheEnd.members.filter(({ kind }) => kind === 'worker').map(({ state }) => state);
    assert.deepEqual(states, ['stopped', 'stopped']);
  },

  'two subscribers of workerPool share one run': async () => {
    let runs = 0;
    const scheduler = () => {
      runs++;
      return numbers.map(echo);
    };
    const results$ = workerPool({ scheduler, worker: actions, size: 1, isolation });
    const [first, second] = await Promise.all([all(results$), all(results$)]);
    assert.deepEqual([runs, first.length, second.length], [1, 200, 200]);
  },

  'onOutcome reports for each task whether it is done or has failed': () =>
    withSharedPool(async (pool) => {
      const outcomes = await outcomesOf(pool, [echo('a'), { do: 'throw' }, echo('b')]);
      assert.deepEqual(
        outcomes.sort((a, b) => a.index - b.index).map(({ status, value, error }) => [status, value, error?.name]),
        [
          ['done', 'a', undefined],
          ['failed', undefined, 'TaskError'],
          ['done', 'b', undefined],
        ],
      );
      for (const { attempts, workerId, runTime, waitTime } of outcomes) {
        assert.equal(attempts, 1);
        assert.ok(workerId > 0, `worker ${workerId}`);
        assert.ok(runTime >= 0 && waitTime >= 0, `ran ${runTime} ms, queued ${waitTime} ms`);
      }
    }),

  'a loop with for await takes the results one by one, and leaving it releases the scheduler': () =>
    withPool({ size: 1, queueCapacity: 2 }, async (pool) => {
      let pulled = 0;
      let isReleased = false;
      function* tasks() {
        try {
          for (;;) yield echo(++pulled);
        } finally {
          isReleased = true;
        }
      }
      const taken = [];
      for await (const result of pullFrom(tasks).pipe(solveWith(pool))) {
        taken.push(result);
        if (taken.length === 10) break;
      }
      assert.deepEqual(taken, [1, 2, 3, 4, 5, 6, 7, 8, 9, 10]);
      assert.equal(isReleased, true);
      assert.ok(pulled <= 10 + 4 + 2 + 1, `${pulled} tasks were pulled`);
    }),

  'a pool is a transform between two web streams': () =>
    withSharedPool(async (pool) => {
      const tasks = new ReadableStream({
        start(controller) {
          for (const n of numbers) controller.enqueue(echo(n));
          controller.close();
        },
      });
      const results = [];
      for await (const result of pullFrom(tasks).pipe(solveWith(pool, { ordered: true }))) results.push(result);
      assert.deepEqual(results, numbers);
    }),

  'a pool is a transform between two Node streams': () =>
    withSharedPool(async (pool) => {
      const results$ = pullFrom(Readable.from(numbers.map((n) => echo(n + 1)))).pipe(
        solveWith(pool, { ordered: true }),
      );
      const results = [];
      for await (const result of Readable.from(results$)) results.push(result);
      assert.deepEqual(
        results,
        numbers.map((n) => n + 1),
      );
    }),

  'solveWith is an operator for a pool, and for a worker file with its own workers': () =>
    withSharedPool(async (pool) => {
      for (const solver of [pool, actions]) {
        const results$ = from([1, 2, 3].map(echo)).pipe(solveWith(solver, { ordered: true }), toArray());
        assert.deepEqual(await lastValueFrom(results$), [1, 2, 3]);
      }
    }),

  'processResult gets one result at a time, and its promise is awaited': () =>
    withSharedPool(async (pool) => {
      let running = 0;
      let most = 0;
      const saved$ = pullFrom([1, 2, 3, 4].map(echo)).pipe(
        solveWith(pool, {
          ordered: true,
          async processResult(result) {
            most = Math.max(most, ++running);
            await new Promise((resolve) => setImmediate(resolve));
            running--;
            return `saved ${result}`;
          },
        }),
      );
      assert.deepEqual(await all(saved$), ['saved 1', 'saved 2', 'saved 3', 'saved 4']);
      assert.equal(most, 1);
    }),

  'with maxQueue a busy pool rejects calls, and waitForCapacity resolves when it accepts them again': () =>
    withPool({ maxQueue: 1 }, async (pool) => {
      const busy = gate();
      const running = pool.run({ do: 'hold', gate: busy.cells });
      await busy.arrived(1);
      const waiting = pool.run(echo(1));
      const refused = await errorOf(pool.run(echo(2)));
      assert.ok(refused instanceof QueueFullError);
      assert.equal(refused.limit, 1);
      busy.open();
      await pool.waitForCapacity();
      assert.equal(await pool.run(echo(3)), 3);
      await Promise.all([running, waiting]);
      await pool.onIdle();
    }),

  'an invalid option is rejected immediately, with its name and what is allowed': async () => {
    for (const [options, option] of [
      [{ size: 0 }, 'size'],
      [{ concurrencyPerWorker: 1.5 }, 'concurrencyPerWorker'],
      [{ sizes: 2 }, 'sizes'],
      [{ recycle: { maxTasks: -1 } }, 'recycle.maxTasks'],
    ]) {
      assert.throws(
        () => createPool(actions, options),
        (error) => {
          assert.ok(error instanceof OptionError);
          assert.equal(error.option, option);
          assert.match(error.message, new RegExp(option));
          return true;
        },
      );
    }
  },

  'a closed pool rejects calls and streams': () =>
    withPool({}, async (pool) => {
      await pool.close();
      assert.ok((await errorOf(pool.run(echo(1)))) instanceof PoolClosedError);
      assert.ok((await errorOf(all(pullFrom([echo(1)]).pipe(solveWith(pool))))) instanceof PoolClosedError);
    }),
};
