import { type CreatePoolOptions, createPool, QueueFullError } from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import { afterEach, describe, expect, test } from 'vitest';
import { settled } from '../scheduler/settled.js';
import { latest, workerCount } from '../support/pools.js';
import { solveOn } from '../support/solve-on.js';

/** A pool on this thread whose tasks run until `finish` is called. */
function held(options: CreatePoolOptions) {
  const running: (() => void)[] = [];
  const pool = createPool(
    inlineWorker<number, number>((n) => new Promise((resolve) => running.push(() => resolve(n)))),
    options,
  );
  const finish = async (count = running.length): Promise<void> => {
    for (const end of running.splice(0, count)) end();
    await settled();
  };
  pools.push(pool);
  return { pool, finish };
}
const pools: { terminate(): Promise<void> }[] = [];
afterEach(async () => {
  for (const pool of pools.splice(0)) await pool.terminate();
});

const reported = (promise: Promise<unknown>, name: string, log: string[]): unknown =>
  promise.then(() => log.push(name)).catch((error: Error) => log.push(`${name} ${error.name}`));

describe('maxQueue', () => {
  test('rejects a call when the queue is full, and accepts one as soon as there is capacity', async () => {
    const { pool, finish } = held({ size: 2, maxQueue: 1 });
    const calls = [pool.run(1), pool.run(2), pool.run(3)];
    const refused = pool.run(4);
    await expect(refused).rejects.toThrow(QueueFullError);
    await expect(refused).rejects.toMatchObject({ limit: 1, message: expect.stringContaining('maxQueue') });
    await finish(1);
    calls.push(pool.run(5));
    await finish();
    await finish();
    expect(await Promise.all(calls)).toEqual([1, 2, 3, 5]);
  });

  test('0 allows only calls that can begin immediately', async () => {
    const { pool, finish } = held({ size: 1, maxQueue: 0 });
    const first = pool.run(1);
    await expect(pool.run(2)).rejects.toThrow(QueueFullError);
    await finish();
    expect(await first).toBe(1);
  });

  test('does not count tasks of streams', async () => {
    const { pool, finish } = held({ size: 1, maxQueue: 0 });
    solveOn(pool, [1, 2, 3]).subscribe();
    await settled();
    const call = pool.run(4);
    for (let turn = 0; turn < 4; turn++) await finish();
    expect(await call).toBe(4);
  });

  test('is rejected where no calls are made', () => {
    expect(() => held({ maxQueue: -1 })).toThrow('maxQueue must be a non-negative integer: got -1');
  });
});

describe('waitForCapacity()', () => {
  test('admits callers one at a time, in order, and rejects none of their calls', async () => {
    const { pool, finish } = held({ size: 1, maxQueue: 1 });
    const log: string[] = [];
    const calls = [1, 2, 3, 4, 5].map(async (n) => {
      await pool.waitForCapacity();
      log.push(`called ${n}`);
      return pool.run(n);
    });
    await settled();
    expect(log).toEqual(['called 1', 'called 2']);
    await finish(1);
    expect(log).toEqual(['called 1', 'called 2', 'called 3']);
    for (let turn = 0; turn < 4; turn++) await finish();
    expect(await Promise.all(calls)).toEqual([1, 2, 3, 4, 5]);
  });

  test('passes unused capacity to the next caller', async () => {
    const { pool, finish } = held({ size: 1, maxQueue: 0 });
    const log: string[] = [];
    void pool.run(1);
    const first = reported(pool.waitForCapacity(), 'first', log);
    const second = reported(pool.waitForCapacity(), 'second', log);
    await settled();
    expect(log).toEqual([]);
    void finish();
    await first;
    expect(log).toEqual(['first']);
    await second;
  });

  test('resolves immediately without maxQueue, and in a closed pool', async () => {
    const { pool, finish } = held({ size: 1, maxQueue: 0 });
    const call = pool.run(1);
    const room = pool.waitForCapacity();
    const closed = pool.close();
    await room;
    await settled();
    await finish();
    await Promise.all([call, closed, pool.waitForCapacity(), held({ size: 1 }).pool.waitForCapacity()]);
  });
});

describe('onIdle()', () => {
  test('waits for calls and for streams, and for tasks that were cancelled but still run', async () => {
    const { pool, finish } = held({ size: 1 });
    const log: string[] = [];
    await pool.onIdle();
    void pool.run(1);
    reported(pool.onIdle(), 'calls', log);
    await settled();
    expect(log).toEqual([]);
    await finish();
    expect(log).toEqual(['calls']);

    const stream = solveOn(pool, [1, 2]).subscribe();
    reported(pool.onIdle(), 'stream', log);
    await finish();
    stream.unsubscribe();
    await settled();
    expect(log).toEqual(['calls']);
    await finish();
    expect(log).toEqual(['calls', 'stream']);
  });
});

test('the status has the current numbers of workers and queued tasks', async () => {
  const { pool, finish } = held({ size: 2 });
  expect({ size: workerCount(pool), queued: latest(pool.status$).queued }).toEqual({ size: 2, queued: 0 });
  const calls = Promise.all([1, 2, 3, 4, 5].map((n) => pool.run(n)));
  await settled();
  expect(latest(pool.status$).queued).toBeGreaterThan(0);
  for (let turn = 0; turn < 5; turn++) await finish();
  await calls;
  await pool.close();
  expect({
    size: workerCount(pool),
    queued: latest(pool.status$).queued,
    busy: latest(pool.status$).utilization,
  }).toEqual({ size: 0, queued: 0, busy: 0 });
});
