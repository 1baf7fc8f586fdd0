import { join } from 'node:path';
import { fileJournal } from 'rearguard/journal';
import { expect, it } from 'vitest';
import { folder } from '../support/journaled.js';
import { expectNothingLeftBehind } from '../support/leaks.js';
import { all, closed, echoes, open, type TestTask } from '../support/pools.js';
import { iterateOn, solveAll, solveOn } from '../support/solve-on.js';

expectNothingLeftBehind();

const HOUR_MS = 3_600_000;
const fatalOnce: TestTask = { do: 'inTurn', value: 'again', turns: [{ do: 'exit', code: 9 }, { do: 'echo' }] };

it('keeps keys when a worker is lost, and leaves no timer of a rate', async () => {
  const pool = open();
  const perKey = { concurrency: 2, rate: { limit: 5, interval: HOUR_MS } };
  expect(await solveAll(pool, [fatalOnce, ...echoes(3)], { key: () => 1, perKey })).toEqual(['again', 0, 1, 2]);
  expect(await closed(pool)).toMatchObject({ done: 4, retried: 1, lostWorkers: 1 });
});

it.each([
  ['keys', {}],
  ['limits', { perKey: { rate: { limit: 3, interval: HOUR_MS } } }],
])(
  'resumes an ordered stream with %s from a journal that has more results than the result buffer holds',
  async (_, more) => {
    const pool = open({ size: 1, queueCapacity: 1 });
    const options = {
      journal: fileJournal(join(folder(), 'job.journal'), {
        id: ({ value }: TestTask) => String(value),
        replay: 'results',
      }),
      key: () => 1,
      ...more,
      ordered: true,
    };
    for await (const value of iterateOn(pool, echoes(6), options)) if (value === 2) break;
    expect(await all(solveOn(pool, echoes(6), options))).toEqual([0, 1, 2, 3, 4, 5]);
    await closed(pool);
  },
);
