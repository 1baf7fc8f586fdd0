import assert from 'node:assert/strict';
import { Worker } from 'node:worker_threads';
import { createPool, OptionError, pullFrom, SpawnError, solveWith, workerPool } from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import { take, toArray } from 'rxjs';
import { read } from '../../../../fixtures/shared-cells.mjs';
import { actions, all, errorOf, gate, isolation, sharedCells, status, withPool, withSharedPool } from '../support.mjs';

const file = (name) => new URL(`../workers/${name}`, import.meta.url);
const inData = (code) => new URL(`data:text/javascript,${encodeURIComponent(code)}`);

/** Solves one task with a worker that doubles numbers. */
const doubled = (worker, options) => withPool(options, (pool) => pool.run(21), worker);

/** The error of a pool whose workers cannot be started. */
const startError = (worker, options) => errorOf(doubled(worker, options));

export const checks = {
  'a worker is started from the URL of its file': async () => {
    assert.equal(await doubled(file('compiled.js')), 42);
  },

  'a worker is started by a factory': async () => {
    assert.equal(await doubled(() => new Worker(file('compiled.js'))), 42);
  },

  'a worker file may be CommonJS': async () => {
    assert.equal(await doubled(file('common.cjs')), 42);
  },

  'a solver may be exposed through a helper': async () => {
    assert.equal(await doubled(file('uses-helper.mjs')), 42);
  },

  'a plain module may keep a timer open': async () => {
    assert.equal(await doubled(file('open-timer.mjs')), 42);
  },

  'a default function beside an imported worker file is rejected': async () => {
    const error = await startError(file('imports-worker.mjs'));
    assert.ok(error instanceof SpawnError);
    assert.match(error.message, /export default exposeSolver/);
  },

  'a worker may be written in a data URL': async () => {
    const library = import.meta.resolve('rearguard/worker');
    const code = `import { exposeSolver } from ${JSON.stringify(library)}; exposeSolver((value) => value * 2);`;
    assert.equal(await doubled(inData(code)), 42);
  },

  'a worker file may be TypeScript': async () => {
    assert.equal(await doubled(file('typed.ts')), 42);
  },

  'the URL of a TypeScript file resolves to the compiled file if only that exists': async () => {
    assert.equal(await doubled(file('compiled.ts')), 42);
  },

  'for tests, a solver runs without a thread': async () => {
    const { default: module } = await import(file('compiled.js').href);
    for (const worker of [module, inlineWorker((value) => value * 2)]) assert.equal(await doubled(worker), 42);
  },

  'a function with parameters is rejected': () => {
    assert.throws(() => createPool((value) => value * 2), /inlineWorker/);
  },

  'a path is not a worker, and is rejected immediately': () => {
    assert.throws(() => createPool('./compiled.js'), OptionError);
  },

  'a factory that does not return a Worker from node:worker_threads is rejected': async (ability) => {
    const webWorker = globalThis.Worker;
    const error = await startError(() => (webWorker ? new webWorker(file('compiled.js'), { type: 'module' }) : {}));
    assert.ok(error instanceof SpawnError);
    assert.match(error.message, /must return a Worker of node:worker_threads/);
    ability(
      'the global `Worker`, as in browsers',
      webWorker ? 'not supported: use `node:worker_threads`' : 'not available',
    );
  },

  'if the worker file is missing, the error names it': async () => {
    const error = await startError(file('missing.mjs'));
    assert.ok(error instanceof SpawnError);
    assert.match(error.message, /missing\.mjs/);
  },

  'if the worker file has a syntax error, the cause says so': async () => {
    const error = await startError(inData('export default ]'));
    assert.ok(error instanceof SpawnError);
    assert.equal(error.cause?.name, 'SyntaxError');
  },

  'if the worker file throws, the cause is its error': async () => {
    const error = await startError(file('throws-at-start.mjs'));
    assert.ok(error instanceof SpawnError);
    assert.deepEqual([error.cause?.name, error.cause?.message], ['RangeError', 'not today']);
  },

  'if the worker file does not call exposeSolver, the error says so': async () => {
    const error = await startError(file('exposes-nothing.mjs'));
    assert.ok(error instanceof SpawnError);
    assert.match(error.message, /exposeSolver/);
  },

  'setup runs before the first task, and teardown once before the end': async () => {
    const calls = sharedCells(2);
    const scheduler = ['lantern', 'vanguard'];
    const workerData = { calls, words: ['lantern'] };
    const known$ = workerPool({ scheduler, worker: file('hooks.mjs'), size: 1, ordered: true, workerData, isolation });
    assert.deepEqual(await all(known$), [true, false]);
    assert.deepEqual([read(calls, 0), read(calls, 1)], [1, 1]);
  },

  'if setup keeps failing, a call rejects with its error': async () => {
    const calls = sharedCells(2);
    const error = await startError(file('hooks.mjs'), { workerData: { calls, words: [], failing: 'setup' } });
    assert.ok(error instanceof SpawnError);
    assert.deepEqual([error.cause?.name, error.cause?.message], ['RangeError', 'no dictionary']);
    assert.ok(read(calls, 0) >= 3);
  },

  'if teardown fails, close reports it': async () => {
    const pool = createPool(file('hooks.mjs'), {
      size: 1,
      isolation,
      workerData: { calls: sharedCells(2), words: ['fail'] },
    });
    assert.equal(await pool.run('fail'), true);
    const error = await errorOf(pool.close());
    assert.deepEqual([error.name, error.cause?.name], ['TeardownError', 'RangeError']);
  },

  'a broadcast reaches every worker before its next task, and workers that start later': () =>
    withPool(
      { size: { min: 1, max: 2 }, workerData: { calls: sharedCells(2), words: [] } },
      async (pool) => {
        assert.equal(await pool.run('lantern'), false);
        pool.broadcast(['lantern']);
        assert.deepEqual(
          await Promise.all(Array.from({ length: 20 }, () => pool.run('lantern'))),
          Array(20).fill(true),
        );
      },
      file('hooks.mjs'),
    ),

  'the context identifies the attempt, the task and the worker': () =>
    withSharedPool(async (pool) => {
      const facts = [await pool.run({ do: 'facts' }), await pool.run({ do: 'facts' })];
      for (const { attempt, workerId } of facts) {
        assert.equal(attempt, 1);
        assert.ok(workerId > 0, `worker ${workerId}`);
      }
      assert.notEqual(facts[0].taskId, facts[1].taskId);
    }),

  'a solver adds tasks, and the stream ends after the last of them': () =>
    withSharedPool(async (pool) => {
      const depths = await all(pullFrom([{ do: 'tree', depth: 4 }]).pipe(solveWith(pool)));
      assert.equal(depths.length, 31);
    }),

  'a generator and an async generator stream results': () =>
    withSharedPool(async (pool) => {
      const tasks = ['count', 'countSlowly'].map((name) => ({ do: name, to: 3 }));
      assert.deepEqual(await all(pullFrom(tasks).pipe(solveWith(pool, { ordered: true }))), [1, 2, 3, 1, 2, 3]);
    }),

  'an Observable streams results': () =>
    withPool(
      {},
      async (pool) => assert.deepEqual(await all(pullFrom([3]).pipe(solveWith(pool))), [1, 2, 3]),
      file('observable.mjs'),
    ),

  'a generator that is no longer needed is closed, and its worker stays': () =>
    withSharedPool(async (pool) => {
      const closed = gate();
      const some$ = pullFrom([{ do: 'countUntilClosed', closed: closed.cells }]).pipe(
        solveWith(pool),
        take(5),
        toArray(),
      );
      assert.deepEqual(await all(some$), [[1, 2, 3, 4, 5]]);
      await closed.arrived(1);
      assert.equal(await pool.run({ do: 'double', value: 2 }), 4);
      assert.equal((await status(pool)).lostWorkers, 0);
    }),

  'with concurrencyPerWorker a worker runs several tasks at a time': () =>
    withPool({ concurrencyPerWorker: 3 }, async (pool) => {
      const together = gate();
      const held = [1, 2, 3].map((value) => pool.run({ do: 'holdWithoutBlocking', gate: together.cells, value }));
      await together.arrived(3);
      together.open();
      assert.deepEqual(await Promise.all(held), [1, 2, 3]);
    }),

  'env sets the environment variables of the workers': async () => {
    const variable = { do: 'variable', name: 'REARGUARD_TEST' };
    assert.equal(await withPool({ env: { REARGUARD_TEST: 'set' } }, (pool) => pool.run(variable)), 'set');
  },

  'execArgv passes command-line options to the workers': async (ability) => {
    const execArgv = ['--import', 'data:text/javascript,globalThis.preloaded = "yes"'];
    const result = await withPool({ execArgv }, (pool) => pool.run({ do: 'global', name: 'preloaded' })).catch(
      (error) => error,
    );
    if (result !== 'yes') assert.match(String(result), /^OptionError: execArgv /);
    ability('`execArgv`', result === 'yes' ? 'yes' : '`OptionError`');
  },

  'worker output can be captured, and is printed otherwise': async (ability) => {
    let printed = '';
    const make = () => {
      const worker = new Worker(actions, { stdout: true });
      worker.stdout.setEncoding('utf8').on('data', (text) => (printed += text));
      return worker;
    };
    await withPool({}, (pool) => pool.run({ do: 'print', value: 'from the worker' }), make);
    ability(
      '`stdout: true` catches `console.log` of a worker',
      printed === 'from the worker\n' ? 'yes' : 'no: it is printed',
    );
  },
};
