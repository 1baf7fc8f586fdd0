import { expect, it } from 'vitest';
import { describeOnThreads } from '../support/isolation.js';
import { expectNothingLeftBehind } from '../support/leaks.js';
import { all, closed, echoes, open, runPool } from '../support/pools.js';
import { outcomesOn } from '../support/solve-on.js';
import { useBatchesOf } from '../support/stream-tuning.js';

expectNothingLeftBehind();

const children = echoes(5);
const parent = { do: 'parent', children, value: 'parent' };
const all6 = [0, 1, 2, 3, 4, 'parent'];

it.each([
  ['exits', { do: 'exit', code: 1 }],
  ['throws an uncaught error', { do: 'uncaught', message: 'oh' }],
])('are neither duplicated nor lost when their parent %s after adding them', async (_, next) => {
  const pool = open({ size: 1 });
  const turns = [{ do: 'parentThen', children, next }, parent];
  const outcomes = await all(outcomesOn(pool, [{ do: 'inTurn', turns }]));
  expect(outcomes.map((outcome) => 'value' in outcome && outcome.value).sort()).toEqual(all6);
  expect(await closed(pool)).toMatchObject({ pulled: 1, enqueued: 5, done: 6, lostWorkers: 1 });
});

it('survive if the worker crashes right after their parent has finished', async () => {
  useBatchesOf(1);
  const next = { do: 'exit', code: 1 };
  const { results, status } = await runPool(
    Array.from({ length: 2 }, () => ({ do: 'resultThenAtOnce', first: parent, next })),
    { size: 2, deadLetters: { next: () => undefined } },
  );
  expect(results).toHaveLength(12);
  expect(status).toMatchObject({ pulled: 2, enqueued: 10, done: 12 });
});

describeOnThreads(() => {
  it('are discarded with each failed attempt of their parent', async () => {
    const fails = { do: 'parentThen', children, next: { do: 'throw', message: 'no' } };
    const { results, status } = await runPool([{ do: 'inTurn', turns: [fails, fails, parent] }], {
      retry: 2,
    });
    expect(results.sort()).toEqual(all6);
    expect(status).toMatchObject({ pulled: 1, enqueued: 5, done: 6, retried: 2 });
  });

  it('are discarded if their parent times out', async () => {
    const pool = open({ gracePeriod: 300 });
    const turns = [{ do: 'parentThen', children, next: { do: 'never' } }, parent];
    const outcomes = await all(outcomesOn(pool, [{ do: 'inTurn', turns }], { timeout: 400, retry: 1 }));
    expect(outcomes).toHaveLength(6);
    expect(await closed(pool)).toMatchObject({ pulled: 1, enqueued: 5, done: 6, retried: 1 });
  });
});
