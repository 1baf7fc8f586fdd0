import { expect, test } from 'vitest';
import { NO_KEY } from '../../../src/base/task-marks.js';
import type { Command } from '../../../src/dispatch/plan/model/events-and-commands.js';
import type { PlanConfig } from '../../../src/dispatch/plan/model/plan-state.js';
import { leases, ofType, Planning } from './plan-driver.js';

/** Queues tasks that each wish to transfer a buffer, which is large only for `moved`. Then a worker becomes ready. */
function start(values: string[], config: Partial<PlanConfig> = {}): [Planning, Command[]] {
  const planning = new Planning({ batch: 4, ...config });
  planning.open(1);
  const transfer = (value: string) => [new ArrayBuffer(value === 'moved' ? 2 ** 17 : 8)];
  const marks = values.map((value) => ({ key: NO_KEY, priority: 0, transfer: transfer(value) }));
  planning.apply({ type: 'pulled', feed: 1, values, marks, at: 0 });
  return [planning, planning.ready(1)];
}

test('a task that moves something travels alone to a free slot, and those behind it are batched again', () => {
  const [planning, first] = start(['a', 'moved', 'b', 'c']);
  expect(leases(first)).toEqual(['1: a']);
  expect(leases(planning.answered(1, { first: 0, ranMs: 1 }))).toEqual(['1: moved', '1: b c']);
});

test('it is copied like any other where nothing can be moved', () => {
  expect(leases(start(['a', 'moved', 'b'], { canMove: false })[1])).toEqual(['1: a moved b']);
});

test.each([
  ['its worker is lost', (planning: Planning) => planning.lost(1, [0])],
  ['its worker is lost before it has begun', (planning: Planning) => planning.lost(1, [])],
  ['it fails', (planning: Planning) => planning.answered(1, { first: 0, failed: [[0, 0]] })],
  ['it runs out of time', (planning: Planning) => planning.timedOut(1, 0, 0)],
])('it never runs again if %s, but one that was copied does', (_, end) => {
  const failures = (value: string) => ofType(end(start([value])[0]), 'fail').length;
  expect([failures('moved'), failures('copied')]).toEqual([1, 0]);
});
