import assert from 'node:assert/strict';
import { createPool, drainOnSignals, PoolClosedError, pullFrom, solveWith, workerPool } from 'rearguard';
import { actions, errorOf, gate, status, withPool } from '../support.mjs';

const echo = (value) => ({ do: 'echo', value });

function* endless() {
  for (;;) yield echo(1);
}

const signalListeners = () => ['SIGINT', 'SIGTERM'].map((signal) => process.listenerCount(signal));

export const checks = {
  'a pool adds no signal handlers': () =>
    withPool({}, async (pool) => {
      await pool.run(echo(1));
      assert.deepEqual(signalListeners(), [0, 0]);
    }),

  'close finishes all accepted calls, and then the workers have stopped': () =>
    withPool({}, async (pool) => {
      const calls = Array.from({ length: 20 }, (_, n) => pool.run(echo(n)));
      await pool.close();
      assert.equal((await Promise.all(calls)).length, 20);
      const { phase, workers } = await status(pool);
      assert.equal(phase, 'stopped');
      assert.ok(workers.every(({ state }) => state === 'stopped'));
    }),

  'if close cuts a stream short, onInterrupted receives a PoolClosedError that has its counts': () =>
    withPool({ queueCapacity: 4 }, async (pool) => {
      let results = 0;
      let error;
      await pullFrom(endless)
        .pipe(solveWith(pool, { onInterrupted: (reason) => (error = reason) }))
        .forEach(() => {
          if (++results === 5) void pool.close();
        });
      assert.ok(error instanceof PoolClosedError);
      assert.deepEqual([error.done, error.pulled, error.failed, error.cancelled], [results, results, 0, 0]);
    }),

  'drain stops pulling, finishes accepted tasks, and completes': async () => {
    const results$ = workerPool({ scheduler: endless, worker: actions, size: 1, queueCapacity: 4 });
    let results = 0;
    await results$.forEach(() => {
      if (++results === 5) results$.drain();
    });
    const { phase, pulled } = await status(results$);
    assert.deepEqual([phase, pulled], ['stopped', results]);
  },

  'terminate cancels everything, with its reason': () =>
    withPool({}, async (pool) => {
      const running = gate();
      const calls = [1, 2].map(() => errorOf(pool.run({ do: 'waitForAbort', gate: running.cells })));
      await running.arrived(1);
      const reason = new Error('the program ends');
      await pool.terminate(reason);
      assert.deepEqual(await Promise.all(calls), [reason, reason]);
      assert.equal((await status(pool)).phase, 'stopped');
    }),

  'terminate ends a worker that never stops by itself': () =>
    withPool({ stopTimeout: 50 }, async (pool) => {
      const call = errorOf(pool.run({ do: 'endless' }));
      await status(pool, ({ workers }) => workers[0]?.state === 'busy');
      await pool.terminate();
      assert.equal((await call).name, 'AbortError');
    }),

  'await using closes a pool at the end of its block': async () => {
    let used;
    {
      await using pool = createPool(actions, { size: 1 });
      await pool.run({ do: 'double', value: 1 });
      used = pool;
    }
    assert.equal((await status(used)).phase, 'stopped');
  },

  'drainOnSignals finishes the running task when the process receives a signal': async () => {
    const pool = createPool(actions, { size: 1 });
    const running = gate();
    drainOnSignals(pool);
    const begun = pool.run({ do: 'hold', gate: running.cells, value: 'finished' });
    await running.arrived(1);
    const waiting = errorOf(pool.run(echo(1)));
    process.kill(process.pid, 'SIGTERM');
    assert.ok((await waiting) instanceof PoolClosedError);
    running.open();
    assert.equal(await begun, 'finished');
    await pool.close();
    assert.equal(process.exitCode, 143);
    process.exitCode = 0;
    assert.deepEqual(signalListeners(), [0, 0]);
  },

  'an idle pool that nobody closes does not keep the process alive': async () => {
    const pool = createPool(actions, { size: 1 });
    assert.equal(await pool.run(echo(1)), 1);
    // The rest is verified by this process exiting.
  },
};
