import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import type { KeyRules } from '../../src/base/contract/task-queue.js';
import { arbitraryWay, arbitraryWorld } from '../support/model/arbitrary-world.js';
import { explore } from '../support/model/explore.js';
import { type FeedScript, feed, type TaskScript, task, type WorldScript, world } from '../support/model/script.js';
import { walk } from '../support/model/walk.js';
import { runs, runsMs, sized } from '../support/property-runs.js';

/** A feed with one task for each letter, which is its key. `first` says more about the first task. */
function keyed(
  letters: string,
  rules: Partial<KeyRules>,
  more: Partial<FeedScript> = {},
  first: Partial<TaskScript> = {},
) {
  const tasks = [...letters].map((letter, i) =>
    task(`${letters}${i}`, { marks: { key: letter }, ...(i === 0 && first) }),
  );
  return feed(tasks, { keyRules: { concurrency: 1, rate: undefined, fair: false, ...rules }, ...more });
}

const rate = { limit: 1, perMs: 10 };
const FAILS_ONCE = { failures: 1, allowed: 2 };

describe('every limit holds in every order of things, and every task gets one outcome, when', () => {
  const worlds: [string, WorldScript][] = [
    ['two tasks of a key may run', world([keyed('aaa', { concurrency: 2 })], { workers: 1, concurrency: 3 })],
    ['a task that holds a key is cancelled', world([keyed('aa', {}, { taskCancels: 1 })])],
    ['keys take turns', world([keyed('aab', { concurrency: 2, fair: true })], { workers: 1 })],
    [
      'a retry waits for the rate and holds the last place among the results',
      world([keyed('aa', { concurrency: 2, rate }, { resultCapacity: 1 }, FAILS_ONCE)], { moments: 1 }),
    ],
    ['an ordered task waits for its rate', world([keyed('aab', { rate }, { ordered: true, resultCapacity: 2 })])],
  ];
  test.each(sized(worlds))('%s', (_when, script) => {
    expect(explore(script).states).toBeGreaterThan(50);
  });
});

const letter = fc.constantFrom('a', 'b', 'c');
const arbitraryKeyRules = fc.record({
  keyRules: fc.record({
    concurrency: fc.constantFrom(1, 2, 3, Number.POSITIVE_INFINITY),
    rate: fc.constantFrom(undefined, undefined, rate, { limit: 3, perMs: 7 }),
    fair: fc.boolean(),
  }),
  used: fc.subarray(['key', 'priority']),
  marks: fc.array(fc.record({ key: letter, priority: fc.nat(2) }, { requiredKeys: [] }), {
    minLength: 1,
  }),
});

type Drawn = typeof arbitraryKeyRules extends fc.Arbitrary<infer V> ? V : never;

/** Gives marks to the tasks of a feed, and leaves out what the options refuse. */
function withKeyRules(script: FeedScript, { keyRules, used, marks }: Drawn): FeedScript {
  if (used.length === 0) return script;
  let count = 0;
  const mark = (each: TaskScript): TaskScript => ({
    ...each,
    marks: Object.fromEntries(
      Object.entries(marks[count++ % marks.length] ?? {}).filter(([name]) => used.includes(name)),
    ),
    children: each.children.map(mark),
  });
  return {
    ...script,
    tasks: script.tasks.map(mark),
    keyRules: { ...keyRules, fair: keyRules.fair && !script.ordered },
  };
}

test(
  'per-key limits keep their promises at every step of long runs with every kind of mishap',
  () => {
    const seen = new Set<string>();
    fc.assert(
      fc.property(
        arbitraryWorld,
        fc.tuple(arbitraryKeyRules, arbitraryKeyRules, arbitraryKeyRules),
        arbitraryWay,
        (script, drawn, way) => {
          const feeds = script.feeds.map((each, i) => withKeyRules(each, drawn[i] as Drawn));
          for (const kind of walk({ ...script, feeds }, way, new Set()).keys.seen) seen.add(kind);
        },
      ),
      runs(300),
    );
    expect([...seen].sort()).toEqual(['concurrency', 'rate']);
  },
  runsMs(60_000),
);
