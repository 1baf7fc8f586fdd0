import { expect, test, vi } from 'vitest';
import { retryAfter } from '../../src/dispatch/retries.js';
import { NO_KEY } from '../../src/dispatch/types.js';
import type { Task } from '../../src/task.js';

const task = (attempts: number, losses = 0): Task => ({
  id: 1,
  streamId: 1,
  index: 0,
  seq: 0,
  value: 'the task',
  key: NO_KEY,
  priority: 0,
  timeout: undefined,
  transferList: undefined,
  payload: undefined,
  maxCrashes: 3,
  queuedAt: 0,
  leasedAt: 0,
  worker: -1,
  lease: -1,
  queueIndex: -1,
  attempts,
  losses,
  suspect: false,
  history: undefined,
  streamed: undefined,
});

test('does not retry without a retry policy', () => {
  expect(retryAfter(undefined, task(0), 'no')).toBeUndefined();
});

test('retries immediately until the retry count is exhausted', () => {
  expect([0, 1, 2].map((over) => retryAfter({ count: 2 }, task(over), 'no'))).toEqual([0, 0, undefined]);
});

test('attempts that ended in a worker crash do not count', () => {
  expect(retryAfter({ count: 1 }, task(3, 3), 'no')).toBe(0);
  expect(retryAfter({ count: 1 }, task(4, 3), 'no')).toBeUndefined();
});

test('a delay is a number, or is computed from the error and the retry count', () => {
  expect(retryAfter({ count: 8, delay: 70 }, task(1), 'no')).toBe(70);
  const delay = vi.fn((_error: unknown, attempt: number) => attempt * 100);
  expect(retryAfter({ count: 8, delay }, task(1), 'no')).toBe(200);
  expect(delay.mock.calls).toEqual([['no', 2]]);
});

test('`shouldRetry` receives the error and the task while retries remain', () => {
  const shouldRetry = vi.fn(() => false);
  expect(retryAfter({ count: 1, shouldRetry }, task(0), undefined)).toBeUndefined();
  expect(shouldRetry.mock.calls).toEqual([[undefined, 'the task']]);
  expect(retryAfter({ count: 0, shouldRetry }, task(0), undefined)).toBeUndefined();
  expect(shouldRetry).toHaveBeenCalledTimes(1);
});

test.each([Number.NaN, -1, Number.POSITIVE_INFINITY])('a delay of %s is rejected', (ms) => {
  expect(() => retryAfter({ count: 1, delay: () => ms }, task(0), 'no')).toThrow(
    `retry.delay must return an Observable, a promise, or milliseconds from 0 to 2147483647: got ${ms}`,
  );
});
