import fc from 'fast-check';
import { expect, test } from 'vitest';
import type { IndexedPriorityQueue } from '../../src/base/collections/indexed-priority-queue.js';
import type { Task } from '../../src/base/contract/task.js';
import type { PlanState } from '../../src/dispatch/plan/model/plan-state.js';
import { FifoQueue } from '../../src/dispatch/queue/fifo-queue.js';
import { arbitraryWorld } from '../support/model/arbitrary-world.js';
import { copyPlan, endsOf, tasksIn } from '../support/model/copy-plan.js';
import { dueMoves, make, mishaps } from '../support/model/moves.js';
import { World } from '../support/model/world.js';
import { runs } from '../support/property-runs.js';

/** Fields that `plan` never changes: the user's values and finished attempts. */
const FROZEN = new Set(['value', 'history']);
const isTask = (object: unknown): object is Task => Object.hasOwn(object as object, 'queuedAt');
const isTerms = (object: object): boolean => 'graceMs' in object;

/** Collects every object that can be changed and is reachable from `root`. */
function reach(root: unknown, found: Set<unknown> = new Set()): Set<unknown> {
  if (typeof root !== 'object' || root === null || found.has(root) || isTerms(root)) return found;
  found.add(root);
  if (root instanceof FifoQueue) reach(tasksIn(root), found);
  if (root instanceof Map || root instanceof Set) for (const entry of root.values()) reach(entry, found);
  for (const [name, value] of Object.entries(root)) if (!FROZEN.has(name)) reach(value, found);
  return found;
}

/** Returns the entries of a ranking in order, each followed by its rank. */
function inOrder(ranking: IndexedPriorityQueue): (number | undefined)[] {
  const left = ranking.copy();
  const all: (number | undefined)[] = [];
  for (let { first } = left; first !== undefined; first = left.first) {
    all.push(first, left.least);
    left.delete(first);
  }
  return all;
}

const idsIn = (changes: readonly { readonly id: number }[]): number[] => changes.map(({ id }) => id);

/** Makes plans comparable: replaces each queue by the tasks that it holds, and rebuilds the families. */
const unfolded = (plan: PlanState) => ({
  ...plan,
  changed: [idsIn(plan.changed.feeds), idsIn(plan.changed.workers)],
  unranked: idsIn(plan.unranked),
  restingFeeds: idsIn([...plan.restingFeeds]),
  feedRanking: inOrder(plan.feedRanking),
  accountRanking: inOrder(plan.accountRanking),
  heldBack: inOrder(plan.heldBack),
  queueTimers: inOrder(plan.queueTimers),
  feeds: [...plan.feeds.values()].map((feed) => ({
    ...feed,
    queue: tasksIn(feed.queue),
    rests: feed.rests && { ...feed.rests, ends: endsOf(feed.rests) },
    families: feed.families.map((task) => task),
  })),
});

test('a copy of a ledger is equal, and shares nothing that can change', () => {
  const way = fc.array(fc.nat({ max: 0xffff }), { minLength: 20, maxLength: 120 });
  fc.assert(
    fc.property(arbitraryWorld, way, (script, choices) => {
      const world = new World(script);
      for (const choice of choices) {
        const due = dueMoves(world);
        const moves = choice % 8 === 0 ? [...mishaps(world), ...due] : due;
        const move = moves[(choice >> 3) % moves.length];
        if (!move) break;
        make(world, move);
      }
      const copy = copyPlan(world.plan);
      const ours = reach(world.plan);
      const theirs = reach(copy);
      const both = [unfolded(copy), unfolded(world.plan)];
      // The position of a task is internal to its queue.
      for (const object of [...ours, ...theirs]) if (isTask(object)) Object.assign(object, { place: -1 });
      expect(both[0]).toEqual(both[1]);
      expect([...theirs].filter((object) => ours.has(object))).toEqual([]);
      // A task that the ledger refers to from several places must be one object in the copy.
      expect(theirs.size).toBe(ours.size);
    }),
    runs(100),
  );
});
