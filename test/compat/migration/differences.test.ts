// Checks the behaviour that docs/migration.md describes.
import {
  type CreatePoolOptions,
  createPool,
  type Pool,
  pullFrom,
  QueueFullError,
  solveWith,
  TaskError,
  type WorkerSource,
} from 'rearguard';
import { lastValueFrom } from 'rxjs';
import { describe, expect, onTestFinished, test } from 'vitest';
import { gate } from '../../support/gate.js';

const WORKER: WorkerSource<object, unknown> = new URL('../../fixtures/migration/rearguard.worker.mjs', import.meta.url);

/** A pool with one worker. */
function rearguard(options?: CreatePoolOptions): Pool<object, unknown> {
  const pool = createPool(WORKER, { size: 1, ...options });
  onTestFinished(() => pool.close());
  return pool;
}

describe('when a task crashes its worker', () => {
  const task = () => ({ do: 'exitOnce', runs: new Int32Array(new SharedArrayBuffer(4)) });

  test('rearguard runs it again', async () => {
    expect(await rearguard().run(task())).toBe('done again');
  });

  test('rearguard lets the next call wait for the new worker', async () => {
    const pool = rearguard();
    await expect(lastValueFrom(pullFrom([task()]).pipe(solveWith(pool, { maxCrashes: 1 })))).rejects.toMatchObject({
      name: 'WorkerLostError',
    });
    expect(await pool.run({ do: 'thread' })).toBeTypeOf('number');
  });
});

test('an error keeps its class and its code', async () => {
  const error = await rearguard()
    .run({ do: 'fail' })
    .catch((thrown: unknown) => thrown);
  expect(error).toBeInstanceOf(TaskError);
  expect((error as TaskError).cause).toBeInstanceOf(TypeError);
  expect((error as TaskError).cause).toMatchObject({ code: 'E_BROKEN' });
});

test('aborting a task does not terminate its thread', async () => {
  const reason = new Error('nobody waits for it');
  const pool = rearguard();
  const thread = await pool.run({ do: 'thread' });
  const call = new AbortController();
  const begun = gate();
  const waiting = pool
    .run({ do: 'wait', begun: begun.cells }, { signal: call.signal })
    .catch((error: unknown) => error);
  await begun.arrived(1);
  call.abort(reason);
  expect(await waiting).toBe(reason);
  expect(await pool.run({ do: 'thread' })).toBe(thread);
});

test('input is read as capacity becomes available', async () => {
  let read = 0;
  function* list() {
    while (read < 1_000) yield { do: 'thread', n: read++ };
  }
  let received = 0;
  let mostAhead = 0;
  await pullFrom(list())
    .pipe(solveWith(rearguard({ queueCapacity: 4 })))
    .forEach(() => {
      mostAhead = Math.max(mostAhead, read - received++);
    });
  // The limit of `queueCapacity + slots` applies to unsettled tasks, and again to results that wait for a time slice.
  expect(mostAhead).toBeLessThanOrEqual(2 * (4 + 1));
});

test('after its timeout, a solver stops', async () => {
  const pool = rearguard();
  const thread = await pool.run({ do: 'thread' });
  const timedOut = pool.run({ do: 'wait', begun: gate().cells }, { timeout: 20 });
  await expect(timedOut).rejects.toMatchObject({ name: 'TaskTimeoutError' });
  expect(await pool.run({ do: 'thread' })).toBe(thread);
});

test('when one call runs and one waits, a limit of 1 rejects the third', async () => {
  const pool = rearguard({ maxQueue: 1 });
  expect(await Promise.allSettled([1, 2, 3].map(() => pool.run({ do: 'thread' })))).toMatchObject([
    { status: 'fulfilled' },
    { status: 'fulfilled' },
    { status: 'rejected', reason: expect.any(QueueFullError) },
  ]);
});

test('shutdown finishes queued tasks', async () => {
  const pool = rearguard();
  const runs = [1, 2].map(() => pool.run({ do: 'thread' }));
  void pool.close();
  expect((await Promise.allSettled(runs)).map(({ status }) => status)).toEqual(['fulfilled', 'fulfilled']);
});
