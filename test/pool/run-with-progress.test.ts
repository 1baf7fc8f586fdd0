// `pool.runWithProgress$()` on real workers.

import { createPool, type Pool } from 'rearguard';
import { first, merge } from 'rxjs';
import { describe, expect, it } from 'vitest';
import { expectNothingLeftBehind } from '../support/leaks.js';
import { all, fixture } from '../support/pools.js';

expectNothingLeftBehind();

const started = (attempt: number) => ({ type: 'started', attempt });
const progress = (step: number) => ({ type: 'progress', progress: step });
const result = (count: number) => ({ type: 'result', result: count });

describe.each(['thread', 'process'] as const)('pool.runWithProgress$ on a %s', (isolation) => {
  function open(): Pool<object, number> {
    const worker = fixture('workers/reports-steps.worker.mjs');
    return createPool(worker, { size: 1, isolation }).solver('steps') as Pool<object, number>;
  }

  it('starts each call only after the one before it has ended', async () => {
    await using pool = open();
    const events = await all(merge(pool.runWithProgress$({ count: 1 }), pool.runWithProgress$({ count: 2 })));
    expect(events.filter(({ type }) => type !== 'result')).toEqual([
      started(1),
      progress(1),
      started(1),
      progress(1),
      progress(2),
    ]);
    expect(events.filter(({ type }) => type === 'result')).toEqual([result(1), result(2)]);
  });

  it('starts again after a retry', async () => {
    await using pool = open();
    const events = await all(pool.runWithProgress$({ count: 1, first: 'throw' }, { retry: { count: 1, delay: 0 } }));
    expect(events).toEqual([started(1), started(2), progress(1), result(1)]);
  });

  it('starts again after a crash', async () => {
    await using pool = open();
    const events = await all(pool.runWithProgress$({ count: 1, first: 'crash' }));
    expect(events).toEqual([started(1), started(2), progress(1), result(1)]);
  });

  it('ends a flood of reports with the last one', async () => {
    await using pool = open();
    const count = 200_000;
    const events = await all(pool.runWithProgress$({ count }));
    expect(events.slice(-2)).toEqual([progress(count), result(count)]);
    expect(events.length).toBeLessThan(count / 100);
  });

  it('cancels a running task when its subscriber leaves', async () => {
    await using pool = open();
    await all(pool.runWithProgress$({ count: 1, isEndless: true }).pipe(first(({ type }) => type === 'progress')));
    expect(await pool.run({ count: 3 })).toBe(3);
    expect(pool.status).toMatchObject({ cancelled: 1, done: 1 });
  });
});
