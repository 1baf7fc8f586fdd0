import { expect, test } from 'vitest';
import type { PlanConfig } from '../../../src/dispatch/plan/model/plan-state.js';
import { ofType, Planning } from './plan-driver.js';

/** One worker that was sent `count` tasks at time 0, after tasks that were short. */
function holding(count: number, config: Partial<PlanConfig> = {}): Planning {
  const planning = new Planning({ batch: 'auto', ...config });
  planning.open(1, { maxUnsettled: 0 });
  planning.ready(1);
  planning.pulled(1, 'short');
  planning.answered(1, { first: 0, ranMs: 0.001 });
  planning.pulled(1, ...Array(count).keys());
  expect(planning.worker(1).unanswered).toBe(count);
  return planning;
}

/** Wakes the plan when it has asked for it. Returns the numbers of tasks that it wants back. */
function review(planning: Planning): number[] {
  planning.state.now = planning.state.wakeAt as number;
  return ofType(planning.apply({ type: 'woken' }), 'take-back').map(({ count }) => count);
}

test('all that waits behind a task is taken back at the second review, though no worker is free', () => {
  const planning = holding(4);
  expect([review(planning), review(planning), planning.state.now]).toEqual([[], [3], 40]);
});

test('tasks that were sent after the review before are not overdue', () => {
  const planning = holding(4);
  review(planning);
  const answer = { values: [0, 1, 2, 3], failures: undefined, children: undefined, ranMs: 0.004, times: undefined };
  planning.apply(
    { type: 'answered', worker: 1, leases: 1, ...answer, at: 20 },
    { type: 'pulled', feed: 1, values: ['a', 'b', 'c', 'd'], at: 20 },
  );
  expect(planning.worker(1).unanswered).toBe(4);
  expect([review(planning), review(planning)]).toEqual([[], [3]]);
});

test('a busy worker keeps a task for each of its slots', () => {
  const planning = holding(4, { concurrency: 2 });
  expect([review(planning), review(planning)]).toEqual([[], [2]]);
});

test('a worker that has not begun the tasks of its free slots gets none until it is heard', () => {
  const planning = holding(2, { concurrency: 2 });
  const leased = (commands: Parameters<typeof ofType>[0]) => ofType(commands, 'lease').length;
  expect(leased(planning.apply({ type: 'taken-back', worker: 1, leases: [2], isUnnoticed: true }))).toBe(0);
  expect(leased(planning.apply({ type: 'taken-back', worker: 1, leases: [] }))).toBe(1);
});

test('the reviews end when no task waits in a worker', () => {
  const planning = holding(4);
  planning.answered(1, { first: 1, count: 3, ranMs: 0.003 });
  expect(planning.state.wakeAt).toBeUndefined();
});

test('the reviews end when a worker gives nothing back', () => {
  const planning = holding(4);
  review(planning);
  review(planning);
  planning.apply({ type: 'taken-back', worker: 1, leases: [] });
  expect([review(planning), planning.state.wakeAt]).toEqual([[], undefined]);
});

test('a batch size that was asked for is not reviewed', () => {
  expect(holding(4, { batch: 4 }).state.wakeAt).toBeUndefined();
});

test('the only worker gets no later task before those that are asked back have come', () => {
  const planning = holding(4);
  expect([review(planning), review(planning)]).toEqual([[], [3]]);
  // These answers were already under way.
  const answer = {
    values: [0, 1, 2],
    failures: undefined,
    children: undefined,
    ranMs: 0.003,
    times: undefined,
  };
  planning.apply(
    { type: 'answered', worker: 1, leases: 1, ...answer, at: 41 },
    { type: 'pulled', feed: 1, values: [...Array(100).keys()], at: 41 },
  );
  expect(planning.worker(1).unanswered).toBe(1);
  planning.apply({ type: 'taken-back', worker: 1, leases: [4] });
  expect(planning.worker(1).unanswered).toBeGreaterThan(0);
});
