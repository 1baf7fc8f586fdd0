import type { PoolStatus } from 'rearguard';
import { expect, test } from 'vitest';
import { INITIAL_STATUS, statusText, withText } from '../../src/pool/status.js';

const worker = (state: 'busy' | 'idle' | 'lost', utilization: number) => ({
  id: 1,
  state,
  tasks: 1,
  busyTime: 1,
  utilization,
});
const text = (status: Partial<PoolStatus>): string => statusText({ ...INITIAL_STATUS, phase: 'running', ...status });

test.each<[string, Partial<PoolStatus>]>([
  ['new, 0 tasks', { phase: 'new' }],
  ['running, 7 tasks, 2 in flight, 3.33/s', { done: 7, inFlight: 2, rate: 3.3333 }],
  [
    'running, 1204 of 5000 tasks (24 %), 4 failed, 64 queued, 310/s, 3m 5s left, 2 workers 75 % busy',
    {
      done: 1_200,
      failed: 4,
      total: 5_000,
      queued: 64,
      rate: 310,
      remainingTime: 185_000,
      utilization: 0.75,
      workers: [worker('busy', 1), worker('idle', 0.5)],
    },
  ],
  ['running, paused, 3 of 4 tasks (75 %), 1 queued', { paused: true, done: 3, total: 4, queued: 1 }],
  ['draining, 3 tasks, 1 waiting for a retry', { closing: true, done: 3, waitingRetry: 1 }],
  ['draining, 1 tasks, 1 worker lost', { phase: 'draining', done: 1, lostWorkers: 1, workers: [worker('lost', 0)] }],
  ['stopped, 9 tasks, 9 cancelled', { phase: 'stopped', cancelled: 9, total: 9, rate: 12 }],
])('%s', (line, status) => {
  expect(text(status)).toBe(line);
});

test('a status is plain data that converts to a readable string', () => {
  const status = withText({ ...INITIAL_STATUS });
  expect(`${status}`).toBe('new, 0 tasks');
  expect(Object.keys(status)).not.toContain('toString');
  expect(structuredClone(status)).toEqual({ ...INITIAL_STATUS });
});
