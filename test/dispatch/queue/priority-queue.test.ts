import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { PriorityQueue } from '../../../src/dispatch/priority-queue.js';
import type { Task } from '../../../src/task.js';
import { runs } from '../../support/property-runs.js';
import { ids, taskOf } from './make-task.js';

const ranked = (id: number, priority: number, queuedAt = 0, suspect = false): Task =>
  taskOf({ id, priority, queuedAt, suspect });

function queueOf(...tasks: Task[]): PriorityQueue {
  const queue = new PriorityQueue();
  for (const task of tasks) queue.push(task);
  return queue;
}

const taken = (queue: PriorityQueue, fresh = 100): number[] => ids(queue.take(100, fresh));

describe('a queue with priorities', () => {
  test('dequeues higher priorities first, and equal priorities in pull order', () => {
    expect(taken(queueOf(ranked(0, 1), ranked(1, 5), ranked(2, 1), ranked(3, 5), ranked(4, -3)))).toEqual([
      1, 3, 0, 2, 4,
    ]);
  });

  test('ages a waiting task by one priority level per second', () => {
    expect(taken(queueOf(ranked(0, 0, 0), ranked(1, 2, 1999)))).toEqual([1, 0]);
    expect(taken(queueOf(ranked(0, 0, 0), ranked(1, 2, 2000)))).toEqual([0, 1]);
    expect(taken(queueOf(ranked(0, 0, 0), ranked(1, 0.5, 501)))).toEqual([0, 1]);
  });

  test('starves no task, however many higher-priority tasks arrive', () => {
    const queue = queueOf(ranked(0, 0, 0));
    let now = 0;
    for (let id = 1; !queue.take(1, 1).some((task) => task.id === 0); id++) {
      now += 10;
      queue.push(ranked(id, 3, now));
      queue.push(ranked(1_000_000 + id, 3, now));
    }
    expect(now).toBeLessThanOrEqual(3000 + 10);
  });

  test('preserves the position of a requeued task', () => {
    const queue = queueOf(ranked(1, 1), ranked(2, 3));
    queue.putBack([ranked(0, 2)]);
    expect(queue).toMatchObject({ size: 3, ready: 3, returned: 1 });
    expect(taken(queue)).toEqual([2, 0, 1]);
  });

  test('dequeues only requeued tasks, in order, when there is no capacity for new ones', () => {
    const queue = queueOf(ranked(0, 9), ranked(1, 8));
    queue.putBack([ranked(3, 1), ranked(2, 2)]);
    expect(queue.peek(0)?.id).toBe(2);
    expect(queue.peek(1)?.id).toBe(0);
    expect(taken(queue, 1)).toEqual([0, 2, 3]);
    expect(queue.peek(0)).toBeUndefined();
    expect(taken(queue, 0)).toEqual([]);
    expect(taken(queue, 1)).toEqual([1]);
  });

  test('dequeues a task suspected of a crash in isolation', () => {
    const queue = queueOf(ranked(0, 9), ranked(3, 1));
    queue.putBack([ranked(1, 5, 0, true), ranked(2, 4, 0, true)]);
    expect(taken(queue)).toEqual([0]);
    expect(queue.peek(1)?.suspect).toBe(true);
    expect(taken(queue)).toEqual([1]);
    expect(taken(queue)).toEqual([2]);
    expect(taken(queue)).toEqual([3]);
  });

  test('behaves as a sorted list would', () => {
    const operation = fc.oneof(
      fc.record({ kind: fc.constant('push' as const), priority: fc.integer({ min: -3, max: 3 }), ms: fc.nat(1500) }),
      fc.record({ kind: fc.constant('take' as const), count: fc.integer({ min: 1, max: 5 }), fresh: fc.nat(4) }),
      fc.record({ kind: fc.constant('put back' as const) }),
      fc.record({ kind: fc.constant('remove' as const), id: fc.nat(60) }),
      fc.record({ kind: fc.constant('clear' as const) }),
    );
    const rank = (task: Task): number => task.priority * 1000 - task.queuedAt;
    const sorted = (tasks: readonly Task[]): Task[] =>
      tasks.toSorted((a, b) => (rank(a) === rank(b) ? a.id - b.id : rank(b) - rank(a)));
    fc.assert(
      fc.property(fc.array(operation, { maxLength: 80, size: 'max' }), (operations) => {
        const queue = new PriorityQueue();
        let fresh: Task[] = [];
        let back: Task[] = [];
        let hand: Task[] = [];
        let next = 0;
        let now = 0;
        for (const move of operations) {
          if (move.kind === 'push') {
            now += move.ms;
            const task = ranked(next++, move.priority, now);
            queue.push(task);
            fresh.push(task);
          } else if (move.kind === 'put back') {
            queue.putBack(hand);
            back.push(...hand);
            hand = [];
          } else if (move.kind === 'clear') {
            expect(ids(queue.clear())).toEqual(ids(sorted([...fresh, ...back])));
            fresh = [];
            back = [];
          } else if (move.kind === 'remove') {
            const meant = [...fresh, ...back, ...hand].find(({ id }) => id === move.id);
            if (meant) expect(queue.remove(meant)).toBe(!hand.includes(meant));
            fresh = fresh.filter(({ id }) => id !== move.id);
            back = back.filter(({ id }) => id !== move.id);
          } else {
            const expected: number[] = [];
            for (let room = move.fresh; expected.length < move.count; ) {
              const [first] = sorted([...(room > 0 ? fresh : []), ...back]);
              if (!first) break;
              expected.push(first.id);
              if (fresh.includes(first)) room--;
              fresh = fresh.filter((task) => task !== first);
              back = back.filter((task) => task !== first);
            }
            const got = queue.take(move.count, move.fresh);
            expect(ids(got)).toEqual(expected);
            hand.push(...got);
          }
          expect(queue).toMatchObject({ size: fresh.length + back.length, returned: back.length });
        }
      }),
      runs(100),
    );
  });
});
