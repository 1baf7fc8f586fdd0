import { type CreatePoolOptions, createPool, type Pool } from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import { interval, take } from 'rxjs';
import { expect, test } from 'vitest';
import { iterateOn } from '../support/solve-on.js';
import { inVirtualTime, wait } from '../support/virtual-time.js';

type Task = 'rows' | 'rows after a retry' | 'lookup' | 'ticks';
const ROWS = [...Array(12).keys()];

function* rows() {
  yield* ROWS;
}

/** Returns the times at which workers were started. */
const workerStarts = (options: CreatePoolOptions, use: (pool: Pool<Task, number>) => Promise<unknown>) =>
  inVirtualTime(async () => {
    const starts: number[] = [];
    const worker = inlineWorker<Task, number>(
      (task, { attempt }) => {
        if (task === 'rows after a retry' && attempt === 1) throw new Error('try again');
        if (task === 'ticks') return interval(100).pipe(take(100));
        return task === 'lookup' ? 0 : rows();
      },
      { setup: () => void starts.push(Date.now()) },
    );
    const pool = createPool(worker, { size: 1, queueCapacity: 3, ...options });
    await use(pool);
    await pool.close();
    return starts;
  });

async function read(pool: Pool<Task, number>, tasks: Task[], onRow: () => unknown, options = {}): Promise<void> {
  let count = 0;
  for await (const _ of iterateOn(pool, tasks, options)) {
    count++;
    await onRow();
  }
  expect(count).toBe(tasks.length * ROWS.length);
}

test.each([
  [10, false],
  [900, false],
  [900, true],
])('size: 1 stays serial with consumers that take %i ms per result (ordered: %s)', async (ms, ordered) => {
  const starts = await workerStarts({}, (pool) =>
    Promise.all([
      read(pool, ['rows', 'rows'], () => wait(ms), { ordered }),
      read(pool, ['rows'], () => wait(ms), { ordered }),
      wait(50).then(() => pool.run('lookup')),
    ]),
  );
  expect(starts).toEqual([0]);
});

test.each([false, true])('a stalled consumer gets no spare for its own stream (ordered: %s)', async (ordered) => {
  const starts = await workerStarts({}, (pool) => read(pool, ['rows', 'rows', 'rows'], () => wait(5_000), { ordered }));
  expect(starts).toEqual([0]);
});

test('no spare starts while another worker makes progress', async () => {
  const starts = await workerStarts({ size: 2 }, (pool) =>
    Promise.all([
      read(pool, ['rows'], () => wait(5_000)),
      read(pool, ['rows'], () => wait(500)),
      wait(50).then(() => pool.run('lookup')),
    ]),
  );
  expect(starts).toEqual([0, 0]);
});

test.each<CreatePoolOptions>([{}, { size: { min: 0, max: 1 } }])(
  'a consumer that waits for a call on the same pool gets one spare after a second, with %j',
  async (options) => {
    const starts = await workerStarts(options, async (pool) => {
      await read(pool, ['rows', 'rows'], () => pool.run('lookup'));
      expect(Date.now()).toBeLessThan(1_500);
    });
    expect(starts).toEqual([0, expect.closeTo(1_000, -2)]);
  },
);

test('an Observable that keeps emitting does not hide a deadlock', async () => {
  const starts = await workerStarts({}, async (pool) => {
    for await (const _ of iterateOn(pool, ['ticks'])) await pool.run('lookup');
  });
  expect(starts[1]).toBeLessThan(2_000);
});

test('a long stream on another worker hides a deadlock for ten seconds at most', async () => {
  const starts = await workerStarts({ size: 2 }, async (pool) => {
    const readTicks = async () => {
      for await (const _ of iterateOn(pool, ['ticks'])) await wait(500);
    };
    await Promise.all([readTicks(), read(pool, ['rows'], () => pool.run('lookup'))]);
  });
  expect(starts).toEqual([0, 0, expect.closeTo(10_000, -2)]);
});

test('the head of an ordered stream gets a spare immediately', async () => {
  const options = { ordered: true, retry: { count: 1, delay: 100 } };
  const starts = await workerStarts({}, (pool) => read(pool, ['rows after a retry', 'rows'], () => 0, options));
  expect(starts).toEqual([0, expect.closeTo(100, -1)]);
});
