import { describe, expect, test } from 'vitest';
import { checkCounts } from '../../examples/find-duplicates/check-counts.js';
import type { PoolStatus } from '../../src/index.js';

const CLOSED: PoolStatus = {
  phase: 'stopped',
  closing: false,
  paused: false,
  pulled: 1_234,
  enqueued: 0,
  queued: 0,
  inFlight: 0,
  waitingRetry: 0,
  done: 1_230,
  failed: 4,
  cancelled: 0,
  retried: 0,
  dropped: 0,
  skipped: 0,
  skippedFailures: 0,
  replayed: 0,
  enqueuedEarlier: 0,
  lingering: 0,
  concurrency: 0,
  lostWorkers: 0,
  total: undefined,
  rate: 0,
  remainingTime: undefined,
  waitTime: undefined,
  runTime: undefined,
  workers: [],
  utilization: 0,
};
const OBSERVED = { scheduled: 1_234, results: 1_230, deadLetters: 4 };

describe('checkCounts', () => {
  test("passes when the pool's counts match the received results", () => {
    expect(checkCounts(CLOSED, OBSERVED)).toEqual({ equation: 'pulled 1,234 = done 1,230 + failed 4', broken: [] });
  });

  test('counts cancelled tasks', () => {
    const { equation, broken } = checkCounts(
      { ...CLOSED, done: 1_000, cancelled: 230 },
      { ...OBSERVED, scheduled: undefined, results: 1_000 },
    );
    expect(equation).toBe('pulled 1,234 = done 1,000 + failed 4 + cancelled 230');
    expect(broken).toEqual([]);
  });

  test('reports the results that a stopped run has not emitted', () => {
    expect(checkCounts(CLOSED, { ...OBSERVED, scheduled: undefined, results: 1_200 })).toEqual({
      equation: 'pulled 1,234 = done 1,230 + failed 4; 30 not passed on',
      broken: [],
    });
  });

  test.each([
    [{}, { scheduled: undefined, results: 1_231 }, ['1230 tasks done, but 1231 results received']],
    [{ pulled: 1_235 }, {}, ['1235 tasks pulled, but 1234 with an outcome', '1235 tasks pulled, but 1234 files found']],
    [{ inFlight: 1 }, {}, ['1 tasks without an outcome']],
    [{}, { results: 1_229 }, ['1230 tasks done, but 1229 results received']],
    [{}, { deadLetters: 5 }, ['4 tasks failed, but 5 dead letters received']],
    [{}, { scheduled: 1_240 }, ['1234 tasks pulled, but 1240 files found']],
  ])('fails for %j and %j', (status, witness, broken) => {
    expect(checkCounts({ ...CLOSED, ...status }, { ...OBSERVED, ...witness }).broken).toEqual(broken);
  });
});
