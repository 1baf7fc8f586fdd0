import { WorkerLostError } from 'rearguard';
import { expect, it } from 'vitest';
import { expectNothingLeftBehind } from '../../support/leaks.js';
import { all, closed, echoes, open, runPool } from '../../support/pools.js';
import { outcomesOn } from '../../support/solve-on.js';

expectNothingLeftBehind();

const resourceLimits = { maxOldGenerationSizeMb: 24 };

it.each(['outOfMemory', 'outOfMemoryByMap'])(
  'ends with the reason when a worker runs out of memory, and the process survives: %s',
  async (action) => {
    const { failure, status } = await runPool([{ do: action }], { size: 1, maxCrashes: 1, resourceLimits });
    expect(failure?.error).toBeInstanceOf(WorkerLostError);
    expect(failure?.error).toMatchObject({ reason: 'ran out of memory', cause: { code: 'ERR_WORKER_OUT_OF_MEMORY' } });
    expect(status).toMatchObject({ failed: 1, lostWorkers: 1 });
  },
);

it('reruns the task in another worker without affecting other tasks', async () => {
  const turns = [{ do: 'outOfMemory' }, { do: 'echo', value: 'done again' }];
  const pool = open({ size: 1, resourceLimits });
  const outcomes = await all(outcomesOn(pool, [...echoes(30), { do: 'inTurn', turns }, ...echoes(30)]));
  expect(outcomes).toHaveLength(61);
  expect(outcomes.filter(({ attempts }) => attempts > 1)).toMatchObject([{ value: 'done again', attempts: 2 }]);
  expect(await closed(pool)).toMatchObject({ done: 61, retried: 1, lostWorkers: 1 });
});

it('counts only memory that is in use, not garbage', async () => {
  const pool = open({ size: 1, resourceLimits });
  expect(await pool.run({ do: 'litter', ms: 400 })).toBe('done');
  expect(await closed(pool)).toMatchObject({ lostWorkers: 0 });
});

it('applies the other resource limits to every thread', async () => {
  const pool = open({ size: 1, resourceLimits: { ...resourceLimits, stackSizeMb: 2 } });
  expect(await pool.run({ do: 'limits' })).toMatchObject({ stackSizeMb: 2 });
  await closed(pool);
});
