import { createPool, TaskError } from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import type { Solve } from 'rearguard/worker';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { solveAll } from '../support/solve-on.js';
import { useBatchesOf } from '../support/stream-tuning.js';
import { finish, wait } from '../support/virtual-pool.js';

beforeEach(() => void vi.useFakeTimers({ now: 0 }));
afterEach(() => void vi.useRealTimers());

const BURST = [0, 1, 2, 3, 4, 5, 6, 7, 8, 9];
const flood = (reportProgress: (value: unknown) => void): void => {
  for (let i = 0; i <= 999; i++) reportProgress(i);
};

/** Returns the reports of a call, followed by its result or error. */
async function seenOf(solve: Solve<number, unknown>, timeout?: number): Promise<unknown[]> {
  const pool = createPool(inlineWorker(solve), { size: 1 });
  const seen: unknown[] = [];
  const note = (value: unknown) => seen.push(value);
  await finish(pool.run(0, { onProgress: note, timeout }).then(note, note), pool.close());
  return seen;
}

it('a hot loop sends a few reports, and the last one before the result', async () => {
  expect(await seenOf((_task, { reportProgress }) => flood(reportProgress))).toEqual([...BURST, 999, undefined]);
});

it('sends the last report before an error', async () => {
  const seen = await seenOf((_task, { reportProgress }) => {
    flood(reportProgress);
    throw new Error('no');
  });
  expect(seen).toEqual([...BURST, 999, expect.any(TaskError)]);
});

it('sends a throttled report while the task awaits, and none after its timeout', async () => {
  const seen = await seenOf(async (_task, { reportProgress }) => {
    flood(reportProgress);
    await wait(200);
    reportProgress('late');
  }, 100);
  expect(seen).toMatchObject([...BURST, 999, { name: 'TaskTimeoutError' }]);
});

it.each([false, true])('a report that cannot be cloned fails its task (throttled: %s)', async (waits) => {
  const seen = await seenOf(async (_task, { reportProgress }) => {
    if (waits) flood(reportProgress);
    reportProgress(() => 1);
    await wait(200);
  });
  expect(seen.at(-1)).toMatchObject({ cause: { name: 'DataCloneError' } });
});

it('a stream gets the last report of each tiny task, with the task', async () => {
  useBatchesOf(10);
  const pool = createPool(
    inlineWorker((_task: number, { reportProgress }) => flood(reportProgress)),
    { size: 1 },
  );
  const last: unknown[] = [];
  await finish(
    solveAll(pool, BURST, {
      onProgress: (value, task) => {
        last[task] = value;
      },
    }),
  );
  expect(last).toEqual(BURST.map(() => 999));
  await finish(pool.close());
});

it('an error from onProgress ends its call or stream, and aborts the task', async () => {
  const signals: AbortSignal[] = [];
  const pool = createPool(
    inlineWorker((_task: number, { reportProgress, signal }) => {
      signals.push(signal);
      reportProgress(1);
      return wait(100);
    }),
  );
  const onProgress = () => {
    throw 'no';
  };
  expect(await finish(pool.run(0, { onProgress }), solveAll(pool, [0], { onProgress }))).toEqual(['no', 'no']);
  expect(signals.map(({ aborted }) => aborted)).toEqual([true, true]);
  await finish(pool.close());
});
