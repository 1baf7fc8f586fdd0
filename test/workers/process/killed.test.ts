import { expect, it } from 'vitest';
import { expectNothingLeftBehind } from '../../support/leaks.js';
import { all, closed, echoes, open } from '../../support/pools.js';
import { outcomesOn } from '../../support/solve-on.js';

expectNothingLeftBehind();

const otherTasks = echoes(40);

const lost = (reason: string | RegExp, how: { signal?: string; exitCode?: number }) => ({
  name: 'WorkerLostError',
  reason: expect.stringMatching(reason),
  signal: undefined,
  exitCode: undefined,
  ...how,
});

it.each([
  ['a crash of native code', { do: 'kill', signal: 'SIGSEGV' }, lost(/^was killed by SIGSEGV$/, { signal: 'SIGSEGV' })],
  [
    'a kill by the system',
    { do: 'kill', signal: 'SIGKILL' },
    lost(/SIGKILL, as when the memory/, { signal: 'SIGKILL' }),
  ],
  ['process.abort()', { do: 'abort' }, lost(/SIGABRT, as after process\.abort\(\)/, { signal: 'SIGABRT' })],
  ['a full heap', { do: 'outOfMemory' }, lost(/SIGABRT, .* or when its heap is full/, { signal: 'SIGABRT' })],
  ['a closed pipe', { do: 'closePipe' }, lost('closed its connection to the pool', { signal: 'SIGKILL' })],
])('%s counts only against the running task', async (_, action, error) => {
  const pool = open({ size: 1, resourceLimits: { maxOldGenerationSizeMb: 60 } });
  const turns = [action, { do: 'echo', value: 'again' }];
  const outcomes = await all(outcomesOn(pool, [...otherTasks, { do: 'inTurn', turns }, ...otherTasks]));
  const [hit, ...others] = outcomes.sort((a, b) => b.attempts - a.attempts);
  expect(hit).toMatchObject({ status: 'done', value: 'again', index: 40, attempts: 2 });
  expect(others).toHaveLength(80);
  for (const outcome of others) expect(outcome).toMatchObject({ status: 'done', attempts: 1 });
  await expect(pool.run(action, { maxCrashes: 1 })).rejects.toMatchObject(error);
  expect(await closed(pool)).toMatchObject({ failed: 1 });
});
