import { describe, expect, test } from 'vitest';
import {
  createLeaseBlock,
  elapsedMs,
  type LeaseBlock,
  markAborted,
  runningLeases,
  tagOf,
} from '../../../src/protocol/leases.js';
import { isAborted, markEnded, markStarted, pauseTimer, resumeTimer } from '../../../src/solver/task-context.js';

const MAX_INT32 = 2 ** 31 - 1;

function shared(places: number): LeaseBlock {
  const block = createLeaseBlock(places);
  if (!block) throw new Error('no shared memory here');
  return block;
}

describe('the list of running leases', () => {
  test('contains started, unfinished leases in slot order, with their times', () => {
    const block = shared(3);
    expect(runningLeases(block)).toEqual([]);
    markStarted(block, 2, 7, 100);
    markStarted(block, 0, 8, 250.9);
    markStarted(block, 1, 9, 300);
    markEnded(block, 1);
    expect(runningLeases(block)).toEqual([
      { tag: tagOf(8), since: 251 },
      { tag: tagOf(7), since: 100 },
    ]);
  });

  test('does not count the time that a lease waits for credit', () => {
    const block = shared(2);
    markStarted(block, 1, 7, 100);
    pauseTimer(block, 1, 20.9);
    expect(runningLeases(block)).toEqual([{ tag: tagOf(7), since: 100, waitsAfterMs: 20 }]);
    resumeTimer(block, 1, 50.7);
    expect(runningLeases(block)).toEqual([{ tag: tagOf(7), since: 150 }]);
    pauseTimer(block, 1, 30);
    markStarted(block, 1, 8, 300);
    expect(runningLeases(block)).toEqual([{ tag: tagOf(8), since: 300 }]);
  });

  test('is unavailable without shared memory, which causes no error', () => {
    markStarted(undefined, 0, 1, 0);
    markAborted(undefined, [1]);
    markEnded(undefined, 0);
    pauseTimer(undefined, 0, 1);
    resumeTimer(undefined, 0, 1);
    expect(runningLeases(undefined)).toBeUndefined();
    expect(isAborted(undefined, 0, 1)).toBe(false);
  });

  test('is visible through another view of the same memory', () => {
    const block = shared(1);
    const other = new Int32Array(block.buffer);
    markStarted(block, 0, 3, 5);
    expect(runningLeases(other)).toEqual([{ tag: tagOf(3), since: 5 }]);
    markAborted(other, [3]);
    expect(isAborted(block, 0, 3)).toBe(true);
  });
});

describe('a tag', () => {
  test.each([0, 1, MAX_INT32 - 1, MAX_INT32, MAX_INT32 + 1, 2 ** 32 - 1, 2 ** 32, 2 ** 40, Number.MAX_SAFE_INTEGER])(
    'of lease %d fits in a cell and is never zero',
    (lease) => {
      expect(tagOf(lease)).toBeGreaterThan(0);
      expect(tagOf(lease)).toBeLessThanOrEqual(MAX_INT32);
      const block = shared(1);
      markStarted(block, 0, lease, 0);
      expect(runningLeases(block)).toEqual([{ tag: tagOf(lease), since: 0 }]);
    },
  );

  test('wraps around after two billion leases, keeping adjacent tags distinct', () => {
    expect(tagOf(MAX_INT32 - 1)).toBe(MAX_INT32);
    expect(tagOf(MAX_INT32)).toBe(1);
    const around = Array.from({ length: 2_000 }, (_, i) => tagOf(MAX_INT32 - 1_000 + i));
    expect(new Set(around).size).toBe(around.length);
  });

  test('can be cancelled across the wraparound', () => {
    const block = shared(2);
    markStarted(block, 0, MAX_INT32 - 1, 0);
    markStarted(block, 1, MAX_INT32, 0);
    markAborted(block, [MAX_INT32]);
    expect([isAborted(block, 0, MAX_INT32 - 1), isAborted(block, 1, MAX_INT32)]).toEqual([false, true]);
  });
});

describe('elapsed time', () => {
  test.each([
    ['a short interval', 10, 35.5, 25],
    ['less than a millisecond', 10.2, 10.9, 0],
    ['across the signed 32-bit overflow', MAX_INT32 - 5, MAX_INT32 + 20, 25],
    ['across the wraparound to zero', 2 ** 32 - 5, 2 ** 32 + 20, 25],
    ['by a clock that counts from 1970', 1_795_550_000_000, 1_795_550_000_250, 250],
    ['of a worker whose clock is a little ahead', 100, 98, 0],
    ['before the time origin', -500, 1_000, 1_500],
  ])('%s', (_, since, now, elapsed) => {
    const block = shared(1);
    markStarted(block, 0, 1, since);
    const [lease] = runningLeases(block) ?? [];
    expect(lease && elapsedMs(lease, now)).toBe(elapsed);
  });
});

describe('a lease is cancelled', () => {
  test('if it is running and is listed, or if no list is given', () => {
    const block = shared(3);
    markStarted(block, 0, 5, 0);
    markStarted(block, 1, 6, 0);
    markAborted(block, [6, 99]);
    expect([isAborted(block, 0, 5), isAborted(block, 1, 6)]).toEqual([false, true]);
    markAborted(block);
    expect([isAborted(block, 0, 5), isAborted(block, 1, 6)]).toEqual([true, true]);
    // An empty slot has no task to abort.
    markStarted(block, 2, 7, 0);
    expect(isAborted(block, 2, 7)).toBe(false);
  });

  test('unless it has ended, which does not affect the next lease in its slot', () => {
    const block = shared(1);
    markStarted(block, 0, 5, 0);
    markEnded(block, 0);
    markAborted(block, [5]);
    markAborted(block);
    markStarted(block, 0, 6, 0);
    expect(isAborted(block, 0, 6)).toBe(false);
    markAborted(block, [5]);
    expect(isAborted(block, 0, 6)).toBe(false);
  });

  test('without affecting a lease that takes over its slot during the call', () => {
    const block = shared(1);
    markStarted(block, 0, 5, 0);
    markAborted(block, [5]);
    markEnded(block, 0);
    markStarted(block, 0, 6, 0);
    expect([isAborted(block, 0, 5), isAborted(block, 0, 6)]).toEqual([true, false]);
  });
});
