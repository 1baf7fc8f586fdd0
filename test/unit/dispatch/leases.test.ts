import { describe, expect, test } from 'vitest';
import type { Task } from '../../../src/base/contract/task.js';
import { tagOf } from '../../../src/base/wire/shared-lease-state.js';
import {
  abandonLeases,
  assignLeases,
  leasesByTag,
  settleLeases,
  taskOf,
} from '../../../src/dispatch/plan/model/leases.js';
import { newWorkerLedger } from '../../../src/dispatch/plan/model/worker-ledger.js';
import { taskOf as someTask } from '../queue/make-task.js';

const TERMS = { at: 0, graceMs: 1000 };

const tasks = (...numbers: number[]): Task[] => numbers.map((id) => someTask({ id }));
const ids = (struck: readonly (Task | undefined)[]): (number | undefined)[] => struck.map((task) => task?.id);

describe('a ledger', () => {
  test('numbers leases on, and never uses one twice', () => {
    const worker = newWorkerLedger(1);
    expect(assignLeases(worker, tasks(10, 11))).toBe(0);
    expect(assignLeases(worker, tasks(12))).toBe(2);
    settleLeases(worker, 0, 3);
    expect(assignLeases(worker, tasks(13))).toBe(3);
    expect(taskOf(worker, 3)?.id).toBe(13);
  });

  test('keeps no hold on the list that it was given', () => {
    const worker = newWorkerLedger(1);
    const given = tasks(10, 11);
    assignLeases(worker, given);
    given.pop();
    expect(taskOf(worker, 1)?.id).toBe(11);
  });

  test('strikes off everything that is open at once', () => {
    const worker = newWorkerLedger(1);
    assignLeases(worker, tasks(10, 11, 12));
    expect(ids(settleLeases(worker, 0, 3))).toEqual([10, 11, 12]);
    expect(worker).toMatchObject({ openLeases: [], firstOpenLease: 3, nextLease: 3, unanswered: 0 });
  });

  test('strikes off in any order, one by one or in a row', () => {
    const worker = newWorkerLedger(1);
    assignLeases(worker, tasks(10, 11, 12, 13, 14));
    expect(ids(settleLeases(worker, [3, 1], 2))).toEqual([13, 11]);
    expect(worker).toMatchObject({ firstOpenLease: 0, unanswered: 3 });
    expect(ids(settleLeases(worker, 0, 1))).toEqual([10]);
    expect(worker).toMatchObject({ firstOpenLease: 2, unanswered: 2 });
    expect(ids(settleLeases(worker, 2, 3))).toEqual([12, undefined, 14]);
    expect(worker).toMatchObject({ openLeases: [], firstOpenLease: 5, unanswered: 0 });
  });

  test('counts no answer twice, and none to a lease that was never given', () => {
    const worker = newWorkerLedger(1);
    assignLeases(worker, tasks(10, 11));
    settleLeases(worker, 0, 1);
    expect(ids(settleLeases(worker, 0, 1))).toEqual([undefined]);
    expect(ids(settleLeases(worker, 7, 2))).toEqual([undefined, undefined]);
    expect(worker).toMatchObject({ unanswered: 1, nextLease: 2 });
    expect(taskOf(worker, 1)?.id).toBe(11);
  });

  test('fences off what was abandoned: its answer is awaited, and does not count', () => {
    const worker = newWorkerLedger(1);
    assignLeases(worker, tasks(10, 11, 12));
    const { leases, tasks: settled } = abandonLeases(worker, [0, 2, 7], TERMS);
    expect(leases).toEqual([0, 2]);
    expect(ids(settled)).toEqual([10, 12]);
    expect(worker.unanswered).toBe(3);
    expect(taskOf(worker, 0)).toBeUndefined();
    expect([...worker.abandoned]).toEqual([
      [0, TERMS],
      [2, TERMS],
    ]);
    expect(ids(settleLeases(worker, 0, 3))).toEqual([undefined, 11, undefined]);
    expect(worker).toMatchObject({ openLeases: [], unanswered: 0, abandoned: new Map() });
  });

  test('fences off one by one too', () => {
    const worker = newWorkerLedger(1);
    assignLeases(worker, tasks(10, 11));
    abandonLeases(worker, [0], TERMS);
    expect(ids(settleLeases(worker, [0], 1))).toEqual([undefined]);
    expect(worker).toMatchObject({ firstOpenLease: 1, unanswered: 1 });
  });

  test('abandons a lease once', () => {
    const worker = newWorkerLedger(1);
    assignLeases(worker, tasks(10, 11));
    settleLeases(worker, [1], 1);
    abandonLeases(worker, [0, 1], TERMS);
    expect(abandonLeases(worker, [0, 1], TERMS)).toEqual({ leases: [], tasks: [] });
  });

  test('tells the open leases by the tags of the lease block, however far they have counted', () => {
    const worker = { ...newWorkerLedger(1), base: 2 ** 31 + 5, next: 2 ** 31 + 5 };
    const first = assignLeases(worker, tasks(10, 11, 12));
    expect(
      leasesByTag(
        worker,
        [tagOf(first), tagOf(first + 2), 77].map((tag) => ({ tag, since: 0 })),
      ),
    ).toEqual([first, first + 2]);
  });

  test('knows no task of a worker that is not there', () => {
    expect(taskOf(undefined, 0)).toBeUndefined();
    expect(leasesByTag(undefined, [{ tag: 1, since: 0 }])).toEqual([]);
  });
});
