import { expect, test } from 'vitest';
import type { Feed, FeedConfig, PlanConfig } from '../../../src/dispatch/plan/model/plan-state.js';
import { maxBatch, recordSendTime } from '../../../src/dispatch/plan/model/task-cost.js';
import { PriorityQueue } from '../../../src/dispatch/queue/priority-queue.js';
import { ofType, Planning } from './plan-driver.js';

/** Answers batches of tasks that take `taskMs` each, until their size has settled. */
function answer(planning: Planning, taskMs: number): void {
  for (let round = 0; round < 12; round++) {
    const { firstOpenLease: first, unanswered: count } = planning.worker(1);
    planning.pulled(1, ...Array(count).keys());
    planning.answered(1, { first, count, ranMs: count * taskMs });
  }
}

/** One worker in the middle of one feed. */
function running(taskMs: number, config: Partial<PlanConfig> = {}, feed: Partial<FeedConfig> = {}): Planning {
  const planning = new Planning({ batch: 'auto', allowsLongBatches: true, ...config });
  planning.open(1, { maxUnsettled: 4096, resultCapacity: 4096, ...feed });
  planning.ready(1);
  planning.pulled(1, ...Array(4096).keys());
  answer(planning, taskMs);
  return planning;
}

test.each<[string, number, Partial<PlanConfig>, Partial<FeedConfig>]>([
  ['a stream that is alone', 16, {}, {}],
  ['calls', 4, {}, { maxUnsettled: 0 }],
  ['a stream with priorities', 4, {}, { queue: new PriorityQueue() }],
  ['inline workers', 4, { allowsLongBatches: false }, {}],
  ['tasks that cannot be taken back', 2, { canSeeRunning: false }, {}],
])('%s: a worker holds two batches of %i ms', (_what, ms, config, feed) => {
  expect(running(1, config, feed).worker(1).unanswered).toBe(2 * ms);
});

test('long batches are taken back as soon as a second feed is there, and come again when it is over', () => {
  const planning = running(1);
  expect(ofType(planning.open(2), 'take-back')).toMatchObject([{ worker: 1, count: 31 }]);
  const leases = [...Array(31).keys()].map((at) => planning.worker(1).nextLease - 1 - at);
  planning.apply({ type: 'taken-back', worker: 1, leases });
  expect(planning.worker(1).unanswered).toBe(5);
  planning.ended(2);
  expect(planning.state.targetMs).toBe(16);
});

test.each([
  [true, 16],
  [false, 4],
])('to send a long batch may take longer too (allowed: %s)', (allowsLongBatches, batch) => {
  const { state } = running(0.01, { allowsLongBatches });
  const feed = state.feeds.get(1) as Feed;
  recordSendTime(state, feed, 1, 16);
  expect(maxBatch(state, feed)).toBe(batch);
});

test('batches that are short anyway stay where they are', () => {
  expect(ofType(running(0.001).open(2), 'take-back')).toEqual([]);
});

test('long batches are overdue only when both should be done', () => {
  const planning = running(1);
  const reviews = [0, 1].map(() => {
    planning.state.now = planning.state.wakeAt as number;
    return [planning.state.now, ofType(planning.apply({ type: 'woken' }), 'take-back').length];
  });
  expect(reviews).toEqual([
    [56, 0],
    [112, 1],
  ]);
});
