import { readJournal } from 'rearguard/journal';
import { expect, it, onTestFinished, vi } from 'vitest';
import { job, numbered, type Task } from '../../support/journaled.js';

it('has the times of all runs, but none that were not measured', async () => {
  // The solver moves the clock. Timers stay real, because the journal writes in real time.
  vi.useFakeTimers({ now: 1_000, toFake: ['Date', 'performance'] });
  onTestFinished(() => void vi.useRealTimers());
  const { run, path } = job({ solve: (task: Task) => void vi.advanceTimersByTime(100 * (Number(task) + 1)) });
  await run({ scheduler: numbered(0) });
  expect(await readJournal(path).summary()).toMatchObject({
    startedAt: 1_000,
    updatedAt: undefined,
    runTime: undefined,
    busyTime: 0,
  });
  vi.setSystemTime(5_000);
  await run({ scheduler: numbered(3) });
  expect(await readJournal(path).summary()).toMatchObject({
    startedAt: 1_000,
    updatedAt: 5_600,
    runTime: { p50: expect.closeTo(205, -1), p90: 300, p99: 300, max: 300 },
    busyTime: 600,
  });
});
