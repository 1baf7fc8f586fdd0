import { createPool } from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import { expect, it, onTestFinished, vi } from 'vitest';

it('drops a call that has not started within its queueTimeout, and lets the others finish', async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const solve = vi.fn((task: number) => new Promise((resolve) => setTimeout(resolve, 200, task)));
  const pool = createPool(inlineWorker(solve), { size: 1 });
  const calls = [50, 100, 300].map((ms) => pool.run(ms, { queueTimeout: ms }).catch(({ name }) => name));
  void pool.close();
  await vi.advanceTimersByTimeAsync(500);
  expect(await Promise.all(calls)).toEqual([50, 'TimeoutError', 300]);
  expect([solve.mock.calls.length, vi.getTimerCount()]).toEqual([2, 0]);
});
