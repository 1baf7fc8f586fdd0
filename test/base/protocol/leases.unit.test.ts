import { describe, expect, test } from 'vitest';
import {
  createLeaseBlock,
  elapsedMs,
  type LeaseBlock,
  markAborted,
  RevocableTasks,
  runningLeases,
  tagOf,
} from '../../../src/base/protocol/leases.js';
import {
  isAborted,
  markEnded,
  markStarted,
  pauseTimer,
  resumeTimer,
  TaskReservations,
} from '../../../src/base/protocol/leases-in-worker.js';
import {
  createSharedBuffer,
  MAX_REVOCATIONS,
  RESERVED,
  REVOCATIONS,
  type SharedMemory,
  ThreadMemory,
} from '../../../src/base/protocol/shared-memory.js';

describe('the shared state of leases', () => {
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
});

describe('reservations of tasks', () => {
  function bothSides(): { link: RevocableTasks; worker: TaskReservations } {
    const shared = new ThreadMemory(createSharedBuffer() as SharedArrayBuffer);
    return { link: new RevocableTasks(shared), worker: new TaskReservations(shared) };
  }

  test('the last tasks are reclaimed first, across batches, and none that was started', () => {
    const { link, worker } = bothSides();
    link.add(0, 3);
    link.add(3, 2);
    expect(worker.reserve(0)).toBe(true);
    expect(link.revoke(3)).toEqual([4, 3, 2]);
    expect(worker.reserve(1)).toBe(true);
    expect(link.revoke(9)).toEqual([]);
    expect([worker.reserve(2), worker.reserve(3)]).toEqual([false, false]);
  });

  test('any number of batches can be reclaimed', () => {
    const { link, worker } = bothSides();
    for (let lease = 0; lease < 500; lease++) link.add(lease, 1);
    worker.reserve(0);
    expect(link.revoke(Number.POSITIVE_INFINITY)).toHaveLength(499);
  });

  test('nothing more is reclaimed while the worker has not read the revocations that fill the ring', () => {
    const { link, worker } = bothSides();
    for (let first = 0; first < 3_000; first += 1_000) {
      link.add(first, 1_000);
      for (let count = 0; count < MAX_REVOCATIONS; count++) link.revoke(1);
      expect(link.revoke(1)).toEqual([]);
      const end = first + 1_000 - MAX_REVOCATIONS;
      expect([worker.reserve(end - 1), worker.reserve(end)]).toEqual([true, false]);
    }
  });

  /** The loads and stores that one side has made. */
  type History = readonly (readonly [cell: number, value: number, isStore: boolean])[];

  /** An extra cell for this test, which the link writes once for each batch that it sends. */
  const SENT = -1;
  const PAUSE = Symbol('pause');

  /**
   * Replays one side from the start and allows one more memory access. The return value has a `result` if that side has
   * finished.
   */
  function step<R>(side: (memory: SharedMemory) => R, own: History, other: History): { history: History; result?: R } {
    const history = [...own];
    let at = 0;
    const access = (cell: number, stored?: number): number => {
      if (at > own.length) throw PAUSE;
      const value = stored ?? other.findLast((each) => each[0] === cell && each[2])?.[1] ?? 0;
      history[at] ??= [cell, value | 0, stored !== undefined];
      return history[at++]?.[1] as number;
    };
    try {
      const result = side({ load: access, store: access } as unknown as SharedMemory);
      return history.length > own.length ? { history } : { history, result };
    } catch (thrown) {
      if (thrown !== PAUSE) throw thrown;
      return { history };
    }
  }

  /** A batch of `size` tasks is sent, and then each of the `counts` is reclaimed. */
  const round = (size: number, ...counts: number[]) => ({ size, counts });

  test.each([
    ['a whole batch is reclaimed', 0, [round(3, 3)]],
    ['a batch is reclaimed in two parts', 0, [round(3, 1, 1)]],
    ['one revocation spans two batches', 0, [round(2), round(2, 3)]],
    ['a batch follows one that was partly reclaimed', 0, [round(2, 1), round(1, 2)]],
    ['the lease numbers overflow a cell', 2 ** 31 - 2, [round(2), round(2, 3)]],
  ])(
    'in every interleaving of loads and stores, each task is either started or returned, once: %s',
    (_, start, script) => {
      let end = start;
      const batches = script.map(({ size, counts }) => {
        end += size;
        return { leases: Array.from({ length: size }, (_, at) => end - size + at), counts };
      });
      const link = (memory: SharedMemory) => {
        const revocable = new RevocableTasks(memory);
        const back = batches.flatMap(({ leases, counts }, at) => {
          memory.store(SENT, at + 1);
          revocable.add(leases[0] as number, leases.length);
          return counts.flatMap((count) => revocable.revoke(count));
        });
        return { revocable, back };
      };
      const worker = (memory: SharedMemory) => {
        const reservations = new TaskReservations(memory);
        memory.store(RESERVED, start);
        return batches.map(({ leases }, at) => {
          if (memory.load(SENT) <= at) throw PAUSE;
          const begun = leases.findIndex((lease) => !reservations.reserve(lease));
          return begun < 0
            ? { begun: leases, named: [] }
            : { begun: leases.slice(0, begun), named: leases.slice(begun) };
        });
      };
      const seen = new Set<string>();
      let ends = 0;
      const explore = (ofLink: History, ofWorker: History): void => {
        if (seen.size === seen.add(`${ofLink}|${ofWorker}`).size) return;
        const [linked, worked] = [step(link, ofLink, ofWorker), step(worker, ofWorker, ofLink)];
        explore(linked.history, ofWorker);
        explore(ofLink, worked.history);
        if (!linked.result || !worked.result) return;
        const { revocable, back } = linked.result;
        const late = worked.result.flatMap(({ named }) => revocable.returned(named).leases);
        const all = [...worked.result.flatMap(({ begun }) => begun), ...back, ...late];
        expect(all.sort((a, b) => a - b)).toEqual(batches.flatMap(({ leases }) => leases));
        ends++;
      };
      explore([], [[RESERVED, start | 0, true]]);
      expect(ends).toBeGreaterThan(0);
    },
  );

  test('a revocation that the worker encounters immediately indicates that more may follow', () => {
    const shared = new ThreadMemory(createSharedBuffer() as SharedArrayBuffer);
    const worker = new TaskReservations(shared);
    const link = new RevocableTasks({
      load: (cell) => shared.load(cell),
      store(cell, value) {
        shared.store(cell, value);
        if (cell === REVOCATIONS) worker.reserve(1);
      },
    } as SharedMemory);
    link.add(0, 4);
    const revoked = link.revoke(3);
    expect([[...revoked], revoked.isPart]).toEqual([[3, 2], true]);
    // The late answer to an earlier revocation must not let new tasks overtake the contested one.
    expect(link.returned([0]).isPart).toBe(true);
    expect(link.returned([1, 2, 3])).toMatchObject({ leases: [1], isPart: false });
  });
});
