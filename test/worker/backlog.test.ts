import { describe, expect, test } from 'vitest';
import type { TasksFrame } from '../../src/protocol/frames.js';
import { Backlog } from '../../src/solver/task-runner.js';
import { tasks } from './manual-solver-runtime.js';

function begin(backlog: Backlog): number | undefined {
  const batch = backlog.first;
  if (!batch) return undefined;
  const lease = batch.frame.first + batch.at;
  backlog.take();
  return lease;
}

function rest(backlog: Backlog): number[] {
  const all: number[] = [];
  for (let lease = begin(backlog); lease !== undefined; lease = begin(backlog)) all.push(lease);
  return all;
}

const moved = (lease: number): TasksFrame => ({ ...tasks(lease, 'moved'), isTransferred: true });

describe('tasks', () => {
  test('are started in arrival order', () => {
    const backlog = new Backlog();
    backlog.add(tasks(0, 'a', 'b'));
    backlog.add(tasks(2, 'c'));
    expect(rest(backlog)).toEqual([0, 1, 2]);
    expect(backlog.first).toBeUndefined();
  });

  test('count as waiting both in the backlog and in delayed frames', () => {
    const backlog = new Backlog();
    backlog.add(tasks(0, 'a', 'b'));
    const held = [tasks(2, 'c')];
    begin(backlog);
    expect(backlog.leases(held)).toEqual([1, 2]);
    expect([0, 1, 2, 3].map((lease) => backlog.awaits(lease, held))).toEqual([false, true, true, false]);
  });

  test('are started once if their batch arrives twice', () => {
    const backlog = new Backlog();
    backlog.add(tasks(0, 'a', 'b'));
    backlog.add(tasks(0, 'a', 'b'));
    expect(rest(backlog)).toEqual([0, 1]);
    backlog.add(tasks(0, 'a', 'b'));
    expect(rest(backlog)).toEqual([]);
  });

  test('are discarded once no more tasks may start', () => {
    const backlog = new Backlog();
    backlog.add(tasks(0, 'a', 'b'));
    backlog.clear();
    expect(begin(backlog)).toBeUndefined();
  });
});

describe('without shared memory', () => {
  test('the last ones are returned first, of the last batch first', () => {
    const backlog = new Backlog();
    backlog.add(tasks(0, 'a', 'b', 'c'));
    backlog.add(tasks(3, 'd'));
    begin(backlog);
    expect(backlog.returnTasks(2)).toEqual([3, 2]);
    expect(rest(backlog)).toEqual([1]);
  });

  test('nothing that was started is returned, and what was returned is not started', () => {
    const backlog = new Backlog();
    backlog.add(tasks(0, 'a', 'b'));
    begin(backlog);
    expect(backlog.returnTasks(9)).toEqual([1]);
    expect(backlog.returnTasks(9)).toEqual([]);
    expect(rest(backlog)).toEqual([]);
    expect(backlog.first).toBeUndefined();
  });

  test('transferred tasks are never returned', () => {
    const backlog = new Backlog();
    backlog.add(moved(0));
    backlog.add(moved(1));
    backlog.add(tasks(2, 'c'));
    backlog.add(moved(3));
    expect(backlog.returnTasks(9)).toEqual([2]);
    expect(rest(backlog)).toEqual([0, 1, 3]);
  });
});
