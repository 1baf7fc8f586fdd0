import { WorkerLostError } from 'rearguard';
import { expect, it } from 'vitest';
import { expectNothingLeftBehind } from '../../support/leaks.js';
import { all, closed, echoes, open, type TestTask } from '../../support/pools.js';
import { outcomesOn } from '../../support/solve-on.js';
import { useBatchesOf } from '../../support/stream-tuning.js';

expectNothingLeftBehind();

const exits: TestTask = { do: 'exitWhenCopied', code: 7 };

it('an exit while a result is cloned is attributed to that task, and the pool survives', async () => {
  const pool = open({ size: 1 });
  const error = await pool.run(exits).catch((reason: unknown) => reason);
  expect(error).toBeInstanceOf(WorkerLostError);
  expect(error).toMatchObject({ task: exits, attempts: 3, exitCode: 7 });
  expect((error as Error).message).toContain('crash 3, maxCrashes is 3');
  expect(await pool.run({ do: 'echo', value: 'still there' })).toBe('still there');
  expect(await closed(pool)).toMatchObject({ done: 1, failed: 1, lostWorkers: 3 });
});

it('the other tasks of the batch are unaffected', async () => {
  useBatchesOf(8);
  const pool = open({ size: 1 });
  const tasks = [...echoes(5), exits, ...echoes(5)];
  const outcomes = await all(outcomesOn(pool, tasks, { maxCrashes: 1 }));
  expect(outcomes.filter(({ status }) => status === 'done')).toHaveLength(10);
  expect(outcomes.filter(({ status }) => status === 'failed')).toMatchObject([{ index: 5 }]);
  expect(await closed(pool)).toMatchObject({ done: 10, failed: 1, lostWorkers: 1 });
});
