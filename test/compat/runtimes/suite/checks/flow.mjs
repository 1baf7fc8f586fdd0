import assert from 'node:assert/strict';
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { pullFrom, solveWith } from 'rearguard';
import { all, gate, outcomesOf, sharedCells, status, withPool, withSharedPool } from '../support.mjs';

const echo = (value) => ({ do: 'echo', value });

export const checks = {
  'with ordered, results come in the order of their tasks': () =>
    withSharedPool(async (pool) => {
      const tasks = [30, 1, 10, 1, 1].map((ms, value) => ({ do: 'sleep', ms, value }));
      assert.deepEqual(await all(pullFrom(tasks).pipe(solveWith(pool, { ordered: true }))), [0, 1, 2, 3, 4]);
    }),

  'without ordered, a result does not wait for an earlier task': () =>
    withSharedPool(async (pool) => {
      const slow = gate();
      const results = [];
      await pullFrom([{ do: 'holdWithoutBlocking', gate: slow.cells, value: 'slow' }, echo('quick')])
        .pipe(solveWith(pool))
        .forEach((result) => {
          results.push(result);
          slow.open();
        });
      assert.deepEqual(results, ['quick', 'slow']);
    }),

  'tasks with the same key run one at a time, in their order': () =>
    withSharedPool(async (pool) => {
      const cells = sharedCells(2);
      const tasks = Array.from({ length: 10 }, () => ({ do: 'together', cells }));
      assert.deepEqual(await all(pullFrom(tasks).pipe(solveWith(pool, { key: () => 'one' }))), Array(10).fill(1));
    }),

  'tasks with a higher priority run first': () =>
    withPool({}, async (pool) => {
      pool.pause();
      const values = all(
        pullFrom(['a', 'b', 'c'].map(echo)).pipe(solveWith(pool, { priority: ({ value }) => 'acb'.indexOf(value) })),
      );
      await status(pool, ({ queued }) => queued === 3);
      pool.resume();
      assert.deepEqual(await values, ['b', 'c', 'a']);
    }),

  'a paused pool starts no task until it is resumed': () =>
    withSharedPool(async (pool) => {
      pool.pause();
      const result = pool.run(echo(1));
      const { paused, queued, inFlight } = await status(pool, (now) => now.queued === 1);
      assert.deepEqual([paused, queued, inFlight], [true, 1, 0]);
      pool.resume();
      assert.equal(await result, 1);
    }),

  'with rate, no more attempts start in any period than the limit': () =>
    withPool({ size: 2, rate: { limit: 2, interval: 50 } }, async (pool) => {
      const starts = [];
      const onStart = () => starts.push(performance.now());
      subscribe('rearguard:task:start', onStart);
      assert.equal((await all(pullFrom([1, 2, 3, 4, 5].map(echo)).pipe(solveWith(pool)))).length, 5);
      unsubscribe('rearguard:task:start', onStart);
      assert.equal(starts.length, 5);
      for (const [i, at] of starts.slice(2).entries()) assert.ok(at - starts[i] >= 49.9, `${at - starts[i]} ms`);
    }),

  'with recycle, a worker is replaced after its tasks, and none is lost': () =>
    withPool({ recycle: { maxTasks: 5 } }, async (pool) => {
      const outcomes = await outcomesOf(
        pool,
        Array.from({ length: 12 }, (_, n) => echo(n)),
      );
      assert.deepEqual(
        outcomes.map(({ status, value }) => [status, value]),
        Array.from({ length: 12 }, (_, n) => ['done', n]),
      );
      assert.deepEqual([...new Set(outcomes.map(({ workerId }) => workerId))].length, 3);
      assert.equal((await status(pool)).lostWorkers, 0);
    }),

  'an elastic pool starts workers for its tasks, and stops them when they are idle': () =>
    withPool({ size: { min: 0, max: 2 }, idleTimeout: 20 }, async (pool) => {
      assert.equal((await status(pool)).workers.length, 0);
      const both = gate();
      const held = [1, 2, 3].map((value) => pool.run({ do: 'hold', gate: both.cells, value }));
      await both.arrived(2);
      assert.equal((await status(pool)).workers.length, 2);
      both.open();
      await Promise.all(held);
      await status(pool, ({ workers }) => workers.length === 0);
    }),

  'a second stream does not wait for the end of the first': () =>
    withSharedPool(async (pool) => {
      function* endless() {
        for (;;) yield echo('endless');
      }
      const first = pullFrom(endless).pipe(solveWith(pool)).subscribe();
      assert.equal((await all(pullFrom(Array(20).fill(echo('second'))).pipe(solveWith(pool)))).length, 20);
      first.unsubscribe();
    }),

  'processConcurrency processes several results at a time': () =>
    withSharedPool(async (pool) => {
      let running = 0;
      let go;
      const both = new Promise((resolve) => (go = resolve));
      const processResult = async (result) => {
        if (++running === 2) go();
        await both;
        return result;
      };
      const results$ = pullFrom([1, 2].map(echo)).pipe(
        solveWith(pool, { processResult, processConcurrency: 2, ordered: true }),
      );
      assert.deepEqual(await all(results$), [1, 2]);
    }),
};
