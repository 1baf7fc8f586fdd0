import { createPool, fromThread } from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { closed, echoes, fixture, open, runPool, type TestTask } from '../../support/pools.js';

let warnings: unknown[];
beforeEach(() => {
  warnings = [];
  vi.spyOn(process, 'emitWarning').mockImplementation((message) => void warnings.push(message));
});
afterEach(() => {
  vi.restoreAllMocks();
  vi.unstubAllEnvs();
});

/** Like a protobufjs message whose fields all have their default values, or luxon's `SystemZone`. */
class Empty {}
const value = { to: new Empty() };
const echo = { do: 'echo', value };
const thread = (data: object) => fromThread<TestTask, object>(fixture('values/lossy-tasks.worker.mjs'), data);
const expectWarning = (text: string) => expect(warnings).toEqual([expect.stringContaining(text)]);

describe.each(['thread', 'process'] as const)('in development, with a worker %s', (isolation) => {
  it.each([
    ['task.value.to is an Empty, which arrives as an empty object', echo],
    ['result.rows[1].signal is an AbortSignal', { do: 'emptied' }],
    ['child[1].signal is an AbortSignal', { do: 'emptiedChild' }],
  ])('warns once for all workers that %s', async (text, task) => {
    const { failure } = await runPool([task, task], { size: 1, isolation, recycle: { maxTasks: 1 } });
    expect(failure).toBeUndefined();
    expectWarning(text);
  });
});

describe('a pool', () => {
  it('sends the same values in development and production, but warns only in development', async () => {
    expect((await runPool([echo])).results).toEqual([{ to: {} }]);
    vi.stubEnv('NODE_ENV', 'production');
    expect((await runPool([echo])).results).toEqual([{ to: {} }]);
    expectWarning('use the serializer option');
  });

  it('warns about workerData', async () => {
    expect((await runPool(echoes(1), { workerData: value })).results).toEqual([0]);
    expectWarning('workerData.to is an Empty');
  });

  it('warns about a broadcast', async () => {
    const pool = open({ size: 1 });
    pool.broadcast(value);
    await closed(pool);
    expectWarning('message.to is an Empty');
  });

  it('warns about progress', async () => {
    await using pool = createPool(inlineWorker((_: number, context) => context.reportProgress(value)));
    await pool.run(1);
    expectWarning('progress.to is an Empty');
  });
});

describe.each([
  ['fromThread.data.to is an Empty', value],
  ['task.value is an AbortSignal', { isLossy: true }],
])('a scheduler thread whose %s', (text, data) => {
  it('warns', async () => {
    expect((await runPool(thread(data), { size: 1 })).results).toHaveLength(2);
    expectWarning(text);
  });
});
