import { expect, it } from 'vitest';
import { tagOf } from '../../../src/base/wire/shared-lease-state.js';
import type { TasksFrame } from '../../../src/base/wire/worker-frames.js';
import { AbortedTasks } from '../../../src/workers/aborted-tasks.js';

/** Lease 1 is aborted. `looks` looks twice while these leases run. */
function aborted() {
  const tasks = new AbortedTasks();
  tasks.sent({ type: 'abort', leases: [1], reason: [] }, false);
  const looks = (...leases: number[]): boolean[] =>
    [1, 2].map(() => tasks.isStuck(() => leases.map((lease) => ({ tag: tagOf(lease), since: 0 }))));
  return { tasks, looks };
}

it('ends a worker at the second look at an aborted task, also if that begins late', () => {
  const { looks } = aborted();
  expect(looks(0)).toEqual([false, false]);
  expect(looks(1)).toEqual([false, true]);
});

it('leaves a task with several results to its worker', () => {
  const { tasks, looks } = aborted();
  tasks.emits(1);
  expect(looks(1)).toEqual([false, false]);
});

it('waits for a task that has moved something, because that could not run again', () => {
  const { tasks, looks } = aborted();
  tasks.sent({ type: 'tasks', first: 2 } as TasksFrame, true);
  expect(looks(1, 2)).toEqual([false, false]);
  tasks.ended(2, 1);
  expect(looks(1)).toEqual([false, true]);
});
