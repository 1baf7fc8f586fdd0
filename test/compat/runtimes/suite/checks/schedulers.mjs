import assert from 'node:assert/strict';
import { Readable } from 'node:stream';
import { threadId } from 'node:worker_threads';
import {
  fromDemand,
  fromThread,
  OptionError,
  OverflowError,
  pullFrom,
  SourceError,
  solveWith,
  workerPool,
} from 'rearguard';
import { concatMap, from, Observable, Subject, take } from 'rxjs';
import { actions, all, collector, errorOf, gate, status, withPool, withSharedPool } from '../support.mjs';

const echo = (value) => ({ do: 'echo', value });
const tasks = [1, 2, 3].map(echo);
const inThread = new URL('../workers/scheduler.mjs', import.meta.url);
const twoCells = () => new Int32Array(new SharedArrayBuffer(8));

/** Solves all tasks of a scheduler, in order. */
const solved = (scheduler, options) =>
  withSharedPool((pool) => all(pullFrom(scheduler).pipe(solveWith(pool, { ordered: true, ...options }))));

/** A generator that counts what is taken from it, and how often it is closed. */
function counted(task, to = Number.POSITIVE_INFINITY) {
  const counts = { pulled: 0, closed: 0 };
  function* scheduler() {
    try {
      while (counts.pulled < to) {
        counts.pulled++;
        yield task;
      }
    } finally {
      counts.closed++;
    }
  }
  return { counts, scheduler };
}

export const checks = {
  'tasks come from an array, a set, a generator or an async generator': async () => {
    async function* slowly() {
      for (const task of tasks) yield await task;
    }
    for (const scheduler of [tasks, new Set(tasks), tasks.values(), slowly, slowly()])
      assert.deepEqual(await solved(scheduler), [1, 2, 3]);
  },

  'tasks come from a Node stream or a web stream': async () => {
    const web = new ReadableStream({
      start(controller) {
        for (const task of tasks) controller.enqueue(task);
        controller.close();
      },
    });
    for (const scheduler of [Readable.from(tasks), web]) assert.deepEqual(await solved(scheduler), [1, 2, 3]);
  },

  'tasks come from an Observable, and none that it emits immediately is missed': async () => {
    const hot$ = new Subject();
    const results = solved(new Observable((subscriber) => hot$.subscribe(subscriber)));
    for (const task of tasks) hot$.next(task);
    hot$.complete();
    assert.deepEqual(await results, [1, 2, 3]);
    assert.deepEqual(await solved(from(tasks)), [1, 2, 3]);
  },

  'a scheduler is never read further than queueCapacity + size × concurrencyPerWorker': () =>
    withPool({ size: 2, queueCapacity: 3 }, async (pool) => {
      const full = gate();
      const { counts, scheduler } = counted({ do: 'hold', gate: full.cells });
      const stream = pullFrom(scheduler).pipe(solveWith(pool)).subscribe();
      await full.arrived(2);
      await status(pool, ({ queued, inFlight }) => queued + inFlight === 5);
      assert.equal(counts.pulled, 5);
      full.open();
      stream.unsubscribe();
    }),

  'a slow consumer slows down the scheduler': () =>
    withPool({ size: 1, queueCapacity: 2 }, async (pool) => {
      let consumed = 0;
      let mostAhead = 0;
      const { counts, scheduler } = counted(echo(1), 100);
      const results = await all(
        pullFrom(scheduler).pipe(
          solveWith(pool, {
            async processResult() {
              await new Promise((resolve) => setImmediate(resolve));
              mostAhead = Math.max(mostAhead, counts.pulled - consumed++);
            },
          }),
        ),
      );
      assert.equal(results.length, 100);
      assert.ok(mostAhead <= 4 + 2 + 1, `${mostAhead} tasks were pulled ahead of the consumer`);
    }),

  'a scheduler is closed exactly once: at its end, after unsubscribing, and after an error': () =>
    withSharedPool(async (pool) => {
      const finished = counted(echo(1), 3);
      await all(pullFrom(finished.scheduler).pipe(solveWith(pool)));
      const left = counted(echo(1));
      await all(pullFrom(left.scheduler).pipe(solveWith(pool), take(2)));
      const failed = counted({ do: 'throw' });
      await errorOf(all(pullFrom(failed.scheduler).pipe(solveWith(pool))));
      assert.deepEqual(
        [finished, left, failed].map(({ counts }) => counts.closed),
        [1, 1, 1],
      );
    }),

  'if the scheduler throws, the tasks before are finished, and then the stream ends with its error': () =>
    withSharedPool(async (pool) => {
      const results = collector();
      function* torn() {
        yield* tasks;
        throw new RangeError('the list is torn');
      }
      const error = await errorOf(
        pullFrom(torn)
          .pipe(solveWith(pool, { ordered: true }))
          .forEach(results.next),
      );
      assert.ok(error instanceof RangeError);
      assert.deepEqual(results.values, [1, 2, 3]);
    }),

  'an Observable that emits too much ends with an OverflowError, and what was accepted is finished': () =>
    withPool({ queueCapacity: 1 }, async (pool) => {
      const fast$ = new Subject();
      const results = collector();
      const stream$ = pullFrom(fast$, { overflow: { strategy: 'error', limit: 5 } }).pipe(solveWith(pool));
      const end = errorOf(stream$.forEach(results.next));
      for (let n = 0; n < 50; n++) fast$.next(echo(n));
      const error = await end;
      assert.ok(error instanceof OverflowError);
      assert.equal(error.limit, 5);
      assert.deepEqual(results.values, [0, 1, 2, 3, 4, 5, 6]);
    }),

  'with drop-oldest only the newest values wait, and the others are counted': () =>
    withPool({ queueCapacity: 1 }, async (pool) => {
      const fast$ = new Subject();
      const results = all(pullFrom(fast$, { overflow: { strategy: 'drop-oldest', limit: 3 } }).pipe(solveWith(pool)));
      for (let n = 0; n < 50; n++) fast$.next(echo(n));
      fast$.complete();
      assert.deepEqual(await results, [0, 47, 48, 49]);
      assert.equal((await status(pool)).dropped, 46);
    }),

  'fromDemand is asked for as many tasks as the pool has capacity for': () =>
    withPool({ queueCapacity: 2 }, async (pool) => {
      let asked = 0;
      let settled = 0;
      let mostAhead = 0;
      const rows = fromDemand((demand$) =>
        demand$.pipe(
          concatMap((count) => {
            asked += count;
            mostAhead = Math.max(mostAhead, asked - pool.status.done);
            return Array(count).fill(echo(1));
          }),
          take(20),
        ),
      );
      await pullFrom(rows)
        .pipe(solveWith(pool))
        .forEach(() => {
          settled++;
        });
      assert.equal(settled, 20);
      assert.ok(mostAhead <= 3, `${mostAhead} tasks were asked for ahead of the results`);
    }),

  'a string is not a scheduler, and is rejected immediately': () =>
    withSharedPool((pool) => {
      assert.throws(() => pullFrom('abc').pipe(solveWith(pool)), OptionError);
    }),

  'a run can be repeated if its scheduler can, or else it ends with a SourceError': async () => {
    const repeated$ = workerPool({ scheduler: () => tasks.values(), worker: actions, size: 1 });
    assert.deepEqual([(await all(repeated$)).length, (await all(repeated$)).length], [3, 3]);
    const once$ = workerPool({ scheduler: tasks.values(), worker: actions, size: 1 });
    assert.equal((await all(once$)).length, 3);
    assert.ok((await errorOf(all(once$))) instanceof SourceError);
  },

  'a scheduler runs in a dedicated thread with fromThread': async () => {
    const cells = twoCells();
    const made = await solved(fromThread(inThread, { cells, to: 50 }));
    assert.deepEqual(
      made.map(({ n }) => n),
      Array.from({ length: 50 }, (_, n) => n),
    );
    assert.ok(made.every(({ madeIn }) => madeIn !== threadId));
    assert.deepEqual([...cells], [50, 1]);
  },

  'a scheduler in its own thread is closed when nobody needs its tasks': () =>
    withPool({ queueCapacity: 4 }, async (pool) => {
      const cells = twoCells();
      const some$ = pullFrom(fromThread(inThread, { cells, to: 1e9 })).pipe(solveWith(pool), take(3));
      assert.equal((await all(some$)).length, 3);
      await pool.close();
      assert.equal(cells[1], 1);
    }),

  'if the scheduler in its own thread throws, the stream ends with its error after the tasks before': () =>
    withSharedPool(async (pool) => {
      const results = collector();
      const torn = fromThread(inThread, { cells: twoCells(), to: 3, failing: true });
      const error = await errorOf(pullFrom(torn).pipe(solveWith(pool)).forEach(results.next));
      assert.ok(error instanceof RangeError);
      assert.equal(error.message, 'the list is torn');
      assert.equal(results.values.length, 3);
    }),
};
