import assert from 'node:assert/strict';
import { pullFrom, solveWith, TaskTimeoutError } from 'rearguard';
import { take } from 'rxjs';
import { all, collector, errorOf, gate, status, withPool, withSharedPool } from '../support.mjs';

const echo = (value) => ({ do: 'echo', value });

export const checks = {
  'a task over its timeout fails with a TaskTimeoutError, and the others continue': () =>
    withPool({}, async (pool) => {
      const letters = collector();
      const tasks = [echo(1), { do: 'endless' }, echo(2)];
      // On a busy machine even an echo may take long.
      const timeout = (task) => (task.do === 'echo' ? 60_000 : 250);
      assert.deepEqual(await all(pullFrom(tasks).pipe(solveWith(pool, { timeout, deadLetters: letters }))), [1, 2]);
      const [{ error }] = letters.values;
      assert.ok(error instanceof TaskTimeoutError);
      assert.deepEqual([error.timeout, error.task.do], [250, 'endless']);
      assert.equal((await status(pool)).lostWorkers, 1);
    }),

  'a loop that checks aborted ends at its timeout, and keeps its worker': () =>
    withPool({ gracePeriod: 60_000 }, async (pool) => {
      const error = await errorOf(pool.run({ do: 'loopUntilAborted' }, { timeout: 300 }));
      assert.ok(error instanceof TaskTimeoutError);
      assert.equal(await pool.run(echo(1)), 1);
      assert.equal((await status(pool)).lostWorkers, 0);
    }),

  'a generator ends between two steps at its timeout, and keeps its worker': () =>
    withPool({ gracePeriod: 60_000 }, async (pool) => {
      const letters = collector();
      await all(pullFrom([{ do: 'plod', ms: 150 }]).pipe(solveWith(pool, { timeout: 500, deadLetters: letters })));
      assert.ok(letters.values[0].error instanceof TaskTimeoutError);
      assert.equal(await pool.run(echo(1)), 1);
      assert.equal((await status(pool)).lostWorkers, 0);
    }),

  'the signal of a task is aborted at its timeout, with the reason': () =>
    withSharedPool(async (pool) => {
      const observed = gate();
      const task = { do: 'waitForAbort', observed: observed.cells };
      assert.ok((await errorOf(pool.run(task, { timeout: 20 }))) instanceof TaskTimeoutError);
      await observed.arrived(1);
    }),

  'the timeout applies to each attempt': () =>
    withSharedPool(async (pool) => {
      const task = { do: 'sleepUnlessAborted', ms: 60_000 };
      const error = await errorOf(pool.run(task, { timeout: 20, retry: 1 }));
      assert.ok(error instanceof TaskTimeoutError);
      assert.equal(error.attempts, 2);
    }),

  'an aborted call rejects with the reason of its signal, and the solver is notified': () =>
    withSharedPool(async (pool) => {
      const [running, observed, call] = [gate(), gate(), new AbortController()];
      const task = { do: 'waitForAbort', gate: running.cells, observed: observed.cells };
      const result = errorOf(pool.run(task, { signal: call.signal }));
      await running.arrived(1);
      const reason = new Error('not needed');
      call.abort(reason);
      assert.equal(await result, reason);
      await observed.arrived(1);
    }),

  'a loop that never returns to the event loop sees immediately that it is aborted': () =>
    withPool({}, async (pool) => {
      const [running, call] = [gate(), new AbortController()];
      const result = errorOf(pool.run({ do: 'loopUntilAborted', gate: running.cells }, { signal: call.signal }));
      await running.arrived(1);
      call.abort();
      assert.equal((await result).name, 'AbortError');
      await pool.onIdle();
      assert.equal((await status(pool)).lostWorkers, 0);
    }),

  'a signal that is already aborted sends nothing': () =>
    withSharedPool(async (pool) => {
      let wasRead = false;
      const signal = AbortSignal.abort(new Error('too late'));
      const scheduler = () => {
        wasRead = true;
        return [echo(1)];
      };
      assert.equal((await errorOf(pool.run(echo(1), { signal }))).message, 'too late');
      assert.equal((await errorOf(all(pullFrom(scheduler).pipe(solveWith(pool, { signal }))))).message, 'too late');
      assert.equal(wasRead, false);
    }),

  'AbortSignal.timeout cancels a call': () =>
    withSharedPool(async (pool) => {
      const task = { do: 'sleepUnlessAborted', ms: 60_000 };
      assert.equal((await errorOf(pool.run(task, { signal: AbortSignal.timeout(20) }))).name, 'TimeoutError');
    }),

  'unsubscribing aborts the tasks of this stream, and the workers keep running': () =>
    withPool({}, async (pool) => {
      const [running, observed] = [gate(), gate()];
      const task = { do: 'waitForAbort', gate: running.cells, observed: observed.cells };
      const stream = pullFrom([task, task]).pipe(solveWith(pool)).subscribe();
      await running.arrived(1);
      stream.unsubscribe();
      await observed.arrived(1);
      assert.equal(await pool.run(echo(1)), 1);
      const { cancelled, lostWorkers } = await status(pool);
      assert.deepEqual([cancelled, lostWorkers], [2, 0]);
    }),

  'take unsubscribes from an infinite scheduler': () =>
    withSharedPool(async (pool) => {
      function* endless() {
        for (;;) yield echo(1);
      }
      assert.deepEqual(await all(pullFrom(endless).pipe(solveWith(pool), take(3))), [1, 1, 1]);
    }),

  'a cancelled task that does not stop loses its worker after stopTimeout': () =>
    withPool({ stopTimeout: 50 }, async (pool) => {
      const call = new AbortController();
      const result = errorOf(pool.run({ do: 'endless' }, { signal: call.signal }));
      await status(pool, ({ inFlight, workers }) => inFlight === 1 && workers[0]?.state === 'busy');
      call.abort();
      assert.equal((await result).name, 'AbortError');
      assert.equal(await pool.run(echo(1)), 1);
    }),

  // Threads may have different time origins. To detect that, the process must be older than the timeout, and tasks must
  // still be running when the first would have timed out.
  'in a process that is older than the timeout, only the time of the task counts': () =>
    withPool({}, async (pool) => {
      const timeout = 1_000;
      await pool.run(echo(0));
      const cells = new Int32Array(new SharedArrayBuffer(4));
      Atomics.wait(cells, 0, 0, Math.max(0, 2 * timeout - performance.now()));
      const tasks = [1, 2, 3, 4, 5].map((value) => pool.run({ do: 'sleep', ms: 250, value }, { timeout }));
      assert.deepEqual(await Promise.all(tasks), [1, 2, 3, 4, 5]);
    }),
};
