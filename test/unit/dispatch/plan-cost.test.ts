import { expect, test } from 'vitest';
import type { Task } from '../../../src/base/contract/task.js';
import { FifoQueue } from '../../../src/dispatch/queue/fifo-queue.js';
import { leases, ofType, Planning } from './plan-driver.js';

/** Number of streams, calls or workers. It is large enough to expose a walk over all of them. */
const MANY = 2000;
/** Maximum number of queues or tasks that one event may look at, regardless of the total. */
const FEW = 12;

/** Counts reads of `ready`. The plan cannot look at a stream without one. */
class WatchedQueue extends FifoQueue {
  static looks = 0;

  override get ready(): number {
    WatchedQueue.looks++;
    return super.ready;
  }
}

/** How often queues are looked at while `work` is done. */
function looks(work: () => void): number {
  WatchedQueue.looks = 0;
  work();
  return WatchedQueue.looks;
}

/** A pool with many open streams, each of which has a task that waits. */
function manyStreams(workers: number): Planning {
  const planning = new Planning();
  for (let id = 1; id <= MANY; id++) planning.open(id, { queue: new WatchedQueue() });
  for (let id = 1; id <= MANY; id++) planning.pulled(id, `${id}`);
  for (let id = 1; id <= workers; id++) planning.ready(id);
  return planning;
}

test.each<[string, (planning: Planning) => unknown]>([
  ['an answer', (planning) => planning.answered(1, { first: 0 })],
  ['a task that comes', (planning) => planning.pulled(MANY, 'more')],
  ['a result that is taken', (planning) => planning.apply({ type: 'consumed', feed: 3, count: 0 })],
  ['a stream that is opened', (planning) => planning.open(MANY + 1, { queue: new WatchedQueue() })],
  [
    'a stream that is cancelled',
    (planning) => planning.apply({ type: 'feed-cancelled', feed: 7, reason: 'why', at: 0 }),
  ],
  ['a source that ends', (planning) => planning.ended(7)],
  ['a worker that comes', (planning) => planning.ready(9)],
  ['a worker that is lost', (planning) => planning.lost(1, [])],
  ['a limit that is reached', (planning) => planning.timedOut(1, 0)],
])('%s looks at the streams that it changes, not at all that are open', (_what, event) => {
  const planning = manyStreams(2);
  const few = looks(() => event(planning));
  expect(few).toBeGreaterThan(0);
  expect(few).toBeLessThan(FEW * 4);
});

test('a pool that is paused looks at each stream when that changes, and not at all of them when it is resumed', () => {
  const planning = new Planning();
  planning.ready(1);
  planning.apply({ type: 'paused' });
  for (let id = 1; id <= MANY; id++) planning.open(id, { queue: new WatchedQueue() });
  for (let id = 1; id <= MANY; id++) planning.pulled(id, `${id}`);
  let given: string[] = [];
  const few = looks(() => {
    given = leases(planning.apply({ type: 'resumed' }));
  });
  expect(given).toEqual(['1: 1']);
  expect(few).toBeLessThan(FEW * 4);
});

/** Each queued task counts the reads of its `id`, which a search for a task needs. */
test('a call that is cancelled is found without a look at those that wait with it', () => {
  const planning = new Planning();
  planning.open(1, { maxUnsettled: 0 });
  let reads = 0;
  for (let i = 0; i < MANY; i++) planning.pulled(1, i);
  const { queue } = planning.feed(1);
  for (const task of queue.clear()) {
    const { index } = task;
    Object.defineProperty(task, 'index', {
      get: () => {
        reads++;
        return index;
      },
    });
    queue.push(task);
  }
  const commands = planning.apply({ type: 'tasks-cancelled', feed: 1, indices: [MANY - 1, 3], reason: 'why', at: 0 });
  expect(ofType(commands, 'cancel').flatMap(({ tasks }) => tasks.map(({ value }) => value))).toEqual([MANY - 1, 3]);
  expect(reads).toBeLessThan(FEW);
  expect(queue.size).toBe(MANY - 2);
});

test('many workers that are busy are not asked one by one with each event', () => {
  const planning = new Planning();
  planning.open(1, { maxUnsettled: 10 * MANY, resultCapacity: 10 * MANY });
  planning.feed(1).serviceMs = 1000;
  for (let id = 1; id <= MANY; id++) planning.ready(id);
  planning.pulled(1, ...Array.from({ length: 2 * MANY }, (_, i) => i));
  let reads = 0;
  for (const worker of planning.state.workers.values()) {
    let { unanswered } = worker;
    Object.defineProperty(worker, 'unanswered', {
      get: () => {
        reads++;
        return unanswered;
      },
      set: (count: number) => {
        unanswered = count;
      },
    });
  }
  const [given] = ofType(planning.answered(1, { first: 0, ranMs: 1000 }), 'lease');
  expect(given?.tasks.map(({ value }: Task) => value)).toEqual([MANY]);
  expect(reads).toBeLessThan(FEW * 4);
});
