import assert from 'node:assert/strict';
import { pullFrom, solveWith, TaskError, WorkerLostError, workerPool } from 'rearguard';
import { config } from 'rxjs';
import {
  actions,
  all,
  collector,
  errorOf,
  isolation,
  sharedCells,
  status,
  withPool,
  withSharedPool,
} from '../support.mjs';

const echo = (value) => ({ do: 'echo', value });
const harmless = Array.from({ length: 20 }, (_, n) => echo(n));

/** Runs a task that ends its worker among harmless ones, and returns its dead letter. */
async function lostWith(task) {
  const letters = collector();
  const results = await withPool({}, (pool) =>
    all(pullFrom([...harmless, task, ...harmless]).pipe(solveWith(pool, { maxCrashes: 1, deadLetters: letters }))),
  );
  assert.equal(results.length, 40);
  assert.equal(letters.values.length, 1);
  const [{ error }] = letters.values;
  assert.ok(error instanceof WorkerLostError, String(error));
  return error;
}

export const checks = {
  'an error keeps its class, message, code, cause and properties': () =>
    withSharedPool(async (pool) => {
      const task = { do: 'throw' };
      const error = await errorOf(pool.run(task));
      assert.ok(error instanceof TaskError);
      assert.deepEqual([error.task, error.attempts], [task, 1]);
      const { cause } = error;
      assert.ok(cause instanceof RangeError);
      assert.deepEqual([cause.message, cause.code, cause.at], ['out of range', 'E_RANGE', 7]);
      assert.ok(cause.cause instanceof Error);
      assert.equal(cause.cause.message, 'the reason');
      assert.match(cause.stack, /actions\.mjs/);
    }),

  'anything can be thrown, even undefined': () =>
    withSharedPool(async (pool) => {
      for (const value of [undefined, null, 'a text', 7, { why: 'because' }]) {
        const error = await errorOf(pool.run({ do: 'throwValue', value }));
        assert.ok(error instanceof TaskError);
        assert.deepEqual(error.cause, value);
      }
    }),

  'without deadLetters the first failed task ends the stream': () =>
    withSharedPool(async (pool) => {
      const error = await errorOf(all(pullFrom([echo(1), { do: 'throw' }, echo(2)]).pipe(solveWith(pool))));
      assert.ok(error instanceof TaskError);
    }),

  'with deadLetters failed tasks go there, and the others continue': () =>
    withSharedPool(async (pool) => {
      const letters = collector();
      const results = await all(
        pullFrom([echo(1), { do: 'throw' }, echo(2)]).pipe(solveWith(pool, { deadLetters: letters })),
      );
      assert.deepEqual(results.sort(), [1, 2]);
      assert.deepEqual(
        letters.values.map(({ task, index, attempts }) => [task.do, index, attempts]),
        [['throw', 1, 1]],
      );
    }),

  'a failed task is retried the configured number of times': () =>
    withSharedPool(async (pool) => {
      assert.equal(await pool.run({ do: 'throwUntil', attempt: 3 }, { retry: 2 }), 3);
      const error = await errorOf(pool.run({ do: 'throwUntil', attempt: 3 }, { retry: { count: 1, delay: 1 } }));
      assert.deepEqual([error.attempts, error.cause.message], [2, 'attempt 2']);
    }),

  'shouldRetry decides for each error': () =>
    withSharedPool(async (pool) => {
      const asked = [];
      const shouldRetry = (error, task) => {
        asked.push([error.name, task.do]);
        return false;
      };
      assert.equal((await errorOf(pool.run({ do: 'throw' }, { retry: { count: 8, shouldRetry } }))).attempts, 1);
      assert.deepEqual(asked, [['RangeError', 'throw']]);
    }),

  'a result that cannot be cloned fails its task, and no other': () =>
    withSharedPool(async (pool) => {
      const calls = [echo(1), { do: 'uncloneable' }, echo(2)].map((task) => pool.run(task));
      const error = await errorOf(calls[1]);
      assert.ok(error instanceof TaskError);
      assert.equal(error.cause.name, 'DataCloneError');
      assert.deepEqual(await Promise.all([calls[0], calls[2]]), [1, 2]);
    }),

  'a task that cannot be cloned fails, and no other': () =>
    withSharedPool(async (pool) => {
      const calls = [echo(1), echo(() => 'a function'), echo(2)].map((task) => pool.run(task));
      assert.equal((await errorOf(calls[1])).cause.name, 'DataCloneError');
      assert.deepEqual(await Promise.all([calls[0], calls[2]]), [1, 2]);
    }),

  'if a worker exits, its task runs again, and every task has one result': async () => {
    const tasks = [...harmless, { do: 'exitOnce', cells: sharedCells(1), code: 3 }, ...harmless];
    const results$ = workerPool({ scheduler: tasks, worker: actions, size: 2, isolation });
    const results = await all(results$);
    assert.deepEqual([results.length, results.filter((result) => result === 'done').length], [41, 1]);
    assert.equal((await status(results$)).lostWorkers, 1);
  },

  'a task that crashes every worker fails with a WorkerLostError, and the others continue': async () => {
    const letters = collector();
    const results = await withPool({}, (pool) =>
      all(
        pullFrom([...harmless, { do: 'exit', code: 7 }, ...harmless]).pipe(
          solveWith(pool, { maxCrashes: 2, deadLetters: letters }),
        ),
      ),
    );
    assert.equal(results.length, 40);
    const [{ error, history }] = letters.values;
    assert.deepEqual([error.name, error.exitCode, error.reason], ['WorkerLostError', 7, 'exited with code 7']);
    assert.equal(history.length, 2);
  },

  'a worker that exits with code 0 during a task counts as crashed': async () => {
    assert.equal((await lostWith({ do: 'exit', code: 0 })).exitCode, 0);
  },

  'an uncaught error in a worker ends only this worker, and is the cause': async () => {
    const { cause } = await lostWith({ do: 'throwOutside' });
    assert.deepEqual([cause?.name, cause?.message], ['TypeError', 'outside of the task']);
  },

  'an unhandled rejection in a worker ends only this worker, and is the cause': async () => {
    const { cause } = await lostWith({ do: 'rejectOutside' });
    assert.deepEqual([cause?.name, cause?.message], ['TypeError', 'nobody caught it']);
  },

  'a worker that exits between two tasks is replaced': () =>
    withPool({}, async (pool) => {
      await pool.run({ do: 'exitLater', code: 1 });
      await status(pool, ({ lostWorkers }) => lostWorkers === 1);
      assert.equal(await pool.run(echo(1)), 1);
    }),

  "an error in the subscriber's next handler is reported, and the stream continues": () =>
    withSharedPool(async (pool) => {
      const reported = new Promise((resolve) => {
        config.onUnhandledError = resolve;
      });
      let results = 0;
      await new Promise((resolve, reject) =>
        pullFrom(harmless)
          .pipe(solveWith(pool))
          .subscribe({
            next() {
              if (++results === 1) throw new RangeError('of the handler');
            },
            error: reject,
            complete: resolve,
          }),
      );
      assert.equal((await reported).message, 'of the handler');
      config.onUnhandledError = null;
      assert.equal(results, 20);
    }),
};
