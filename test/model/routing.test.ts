import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import type { Marks } from '../../src/base/contract/task.js';
import type { Routing } from '../../src/base/contract/task-queue.js';
import { arbitraryWay, arbitraryWorld } from '../support/model/arbitrary-world.js';
import { explore } from '../support/model/explore.js';
import { type FeedScript, feed, type TaskScript, task, type WorldScript, world } from '../support/model/script.js';
import { walk } from '../support/model/walk.js';
import { runs, runsMs, sized } from '../support/property-runs.js';

/** A feed with one task for each letter, which is its mark. `first` says more about the first task. */
function routed(
  mark: keyof Marks,
  letters: string,
  rules: Partial<Routing>,
  more: Partial<FeedScript> = {},
  first: Partial<TaskScript> = {},
) {
  const tasks = [...letters].map((letter, i) =>
    task(`${letters}${i}`, { marks: { [mark]: letter }, ...(i === 0 && first) }),
  );
  return feed(tasks, { routing: { concurrency: 1, rate: undefined, fair: false, patience: 10, ...rules }, ...more });
}

const rate = { limit: 1, perMs: 10 };
const FAILS_ONCE = { failures: 1, allowed: 2 };

describe('every limit holds in every order of things, and every task gets one outcome, when', () => {
  const worlds: [string, WorldScript][] = [
    ['two tasks of a key may run', world([routed('key', 'aaa', { concurrency: 2 })], { workers: 1, concurrency: 3 })],
    ['a task that holds a key is cancelled', world([routed('key', 'aa', {}, { taskCancels: 1 })])],
    ['keys take turns', world([routed('key', 'aab', { concurrency: 2, fair: true })], { workers: 1 })],
    [
      'a retry waits for the rate and holds the last place among the results',
      world([routed('key', 'aa', { concurrency: 2, rate }, { resultCapacity: 1 }, FAILS_ONCE)], { moments: 1 }),
    ],
    [
      'an ordered task waits for its rate',
      world([routed('key', 'aab', { rate }, { ordered: true, resultCapacity: 2 })]),
    ],
    ['a task waits for its worker', world([routed('affinity', 'aab', {})])],
    ['the worker that a task waits for is lost', world([routed('affinity', 'aa', {})], { losses: 1 })],
    ['a leader is retried or cancelled', world([routed('id', 'aa', {}, { taskCancels: 1 }, FAILS_ONCE)])],
    [
      'a duplicate is in a stream with a slow consumer',
      world([routed('id', 'ba', {}, { resultCapacity: 1, consumer: 'slow' }), routed('id', 'a', {})], {
        workers: 1,
        mission: false,
      }),
    ],
  ];
  test.each(sized(worlds))('%s', (_when, script) => {
    expect(explore(script).states).toBeGreaterThan(50);
  });
});

const letter = fc.constantFrom('a', 'b', 'c');
const arbitraryRouting = fc.record({
  routing: fc.record({
    concurrency: fc.constantFrom(1, 2, 3, Number.POSITIVE_INFINITY),
    rate: fc.constantFrom(undefined, undefined, rate, { limit: 3, perMs: 7 }),
    fair: fc.boolean(),
    patience: fc.constantFrom(0, 3, 20),
  }),
  used: fc.subarray(['key', 'affinity', 'id', 'priority']),
  marks: fc.array(fc.record({ key: letter, affinity: letter, id: letter, priority: fc.nat(2) }, { requiredKeys: [] }), {
    minLength: 1,
  }),
});

type Drawn = typeof arbitraryRouting extends fc.Arbitrary<infer V> ? V : never;

/** Gives marks to the tasks of a feed, and leaves out what the options refuse. */
function withRouting(script: FeedScript, { routing, used, marks }: Drawn): FeedScript {
  if (used.length === 0) return script;
  const rerun = used.includes('id') ? undefined : script.rerun;
  let count = 0;
  const mark = (each: TaskScript): TaskScript => ({
    ...each,
    marks: Object.fromEntries(
      Object.entries(marks[count++ % marks.length] ?? {}).filter(([name]) => used.includes(name)),
    ),
    results: rerun && each.results,
    children: each.children.map(mark),
  });
  return {
    ...script,
    rerun,
    tasks: script.tasks.map(mark),
    routing: { ...routing, fair: routing.fair && !script.ordered },
  };
}

test(
  'limits, affinity and ids keep their promises at every step of long runs with every kind of mishap',
  () => {
    const seen = new Set<string>();
    fc.assert(
      fc.property(
        arbitraryWorld,
        fc.tuple(arbitraryRouting, arbitraryRouting, arbitraryRouting),
        arbitraryWay,
        (script, drawn, way) => {
          const feeds = script.feeds.map((each, i) => withRouting(each, drawn[i] as Drawn));
          for (const kind of walk({ ...script, feeds }, way, new Set()).routing.seen) seen.add(kind);
        },
      ),
      runs(300),
    );
    expect([...seen].sort()).toEqual(['concurrency', 'patience', 'rate', 'shared error', 'shared result']);
  },
  runsMs(60_000),
);
