import { describe, expect, it } from 'vitest';
import { failureOf, lossOf, startFailure } from '../../../src/workers/thread-failure.js';

it('distinguishes out-of-memory errors from any other thrown value', () => {
  const memory = Object.assign(new Error('limit'), { code: 'ERR_WORKER_OUT_OF_MEMORY' });
  expect(failureOf(memory).what).toBe('ran out of memory');
  expect(failureOf(new TypeError('no')).what).toBe('crashed with an uncaught error (TypeError: no)');
  expect(failureOf(undefined).what).toBe('crashed with an uncaught error (undefined)');
});

it('explains why a thread failed to start', () => {
  const cause = new Error('the worker factory must return a Worker');
  expect(startFailure(cause)).toEqual({
    what: 'could not be started (Error: the worker factory must return a Worker)',
    cause,
  });
});

describe('the description of a crash', () => {
  it('uses the error, then the exit code, then a generic message', () => {
    const cause = new Error('no');
    expect(lossOf({ failure: { what: 'failed in setup', cause }, exitCode: 1, atStart: true })).toEqual({
      reason: 'failed in setup',
      exitCode: 1,
      cause,
      atStart: true,
      forced: false,
    });
    expect(lossOf({ failure: undefined, exitCode: 3, atStart: false }).reason).toBe('exited with code 3');
    expect(lossOf({ failure: undefined, exitCode: undefined, atStart: false }).reason).toBe('exited unexpectedly');
  });
});
