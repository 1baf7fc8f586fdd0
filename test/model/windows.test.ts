import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { arbitraryWay, arbitraryWorld } from '../support/model/arbitrary-world.js';
import { explore } from '../support/model/explore.js';
import { type FeedScript, feed, type TaskScript, task, type WorldScript, world } from '../support/model/script.js';
import { walk } from '../support/model/walk.js';
import { runs, sized } from '../support/property-runs.js';

const [a, b, c] = [task('a'), task('b'), task('c')];
const other = task('x', { marks: { group: 'x' } });
const keyed = (each: TaskScript): TaskScript => ({ ...each, marks: { key: 'k' } });
const routing = { concurrency: 1, rate: undefined, fair: false, patience: 0 };
const pairs = (feeds: FeedScript[], more: Partial<WorldScript> = {}): WorldScript =>
  world(feeds, { window: { size: 2, withinMs: 10 }, workers: 1, mission: feeds.length === 1, ...more });

describe('windows keep their promises in every order of things, and every task gets one outcome, when', () => {
  const worlds: [string, WorldScript][] = [
    ['two workers share them', pairs([feed([a, b, c])], { workers: 2 })],
    ['they fill from two streams, one of which is cancelled', pairs([feed([a]), feed([b], { mayCancel: true })])],
    ['the source has less credit than they need', pairs([feed([a, other, b], { maxUnsettled: 2 })])],
    ['the consumer is slow', pairs([feed([a, b, c], { resultCapacity: 2, consumer: 'slow' })])],
    [
      'groups overtake each other in an ordered stream',
      pairs([feed([other, a, b], { ordered: true, resultCapacity: 3 })]),
    ],
    ['tasks have the same key', pairs([feed([keyed(a), keyed(b), c], { routing })], { concurrency: 2 })],
    ['their tasks are cancelled one by one', pairs([feed([a, b], { taskCancels: 2 })])],
    ['one task throws', pairs([feed([task('a', { children: [c] }), task('b', { failures: 1 })])])],
    [
      'one task never ends',
      pairs([feed([keyed(a), task('b', { hangs: 1, deaf: true })], { limit: 'limited', routing })]),
    ],
    [
      'they are retried, and then halved',
      pairs([feed([task('a', { allowed: 2 }), task('b', { failures: 1, allowed: 2 })], { taskCancels: 1 })]),
    ],
    ['a task asks for a rest while another is staged', pairs([feed([task('a', { rests: 1 }), b, c])], { workers: 2 })],
    ['two workers are lost', pairs([feed([a, b])], { losses: 2 })],
    [
      'nobody knows what a lost worker ran',
      pairs([feed([a, b], { maxAttempts: 2 })], { losses: 1, running: 'unknown' }),
    ],
    ['the rate allows one at a time', pairs([feed([a, b, c])], { rate: { limit: 2, perMs: 10 } })],
  ];
  test.each(sized(worlds))('%s', (_when, script) => {
    expect(explore(script).states).toBeGreaterThan(40);
  });
});

const letter = fc.constantFrom('a', 'b', 'c');
const arbitraryWindows = fc.record({
  size: fc.integer({ min: 1, max: 6 }),
  withinMs: fc.constantFrom(0, 4, 50),
  perKey: fc.constantFrom(0, 0, 1, 2),
  marks: fc.array(fc.record({ group: letter, key: letter, id: letter }, { requiredKeys: [] }), { minLength: 1 }),
});

test('windows keep their promises at every step of long runs with every kind of mishap', () => {
  const seen = new Set<string>();
  fc.assert(
    fc.property(arbitraryWorld, arbitraryWindows, arbitraryWay, (script, { size, withinMs, perKey, marks }, way) => {
      // A window that hangs needs a time limit even after the task that hangs was cancelled.
      const limit = script.feeds.some((each) => each.limit === 'limited') ? 'limited' : 'none';
      let count = 0;
      const mark = (each: TaskScript): TaskScript => ({
        ...each,
        marks: marks[count++ % marks.length] ?? {},
        failsAlone: count % 2 === 0,
        results: undefined,
        // A key can rest only in a queue that knows keys.
        ...(perKey === 0 && marks.some(({ key }) => key) && { rests: 0 }),
        children: each.children.map(mark),
      });
      const keys = perKey > 0 && { routing: { ...routing, concurrency: perKey } };
      const feeds = script.feeds.map((each): FeedScript => ({ ...each, ...keys, limit, tasks: each.tasks.map(mark) }));
      const window = { size: Math.min(size, script.rate?.limit ?? size), withinMs };
      // A new rate lets one task start at a time, which `setRate` refuses for larger windows.
      walk({ ...script, feeds, window, ...(window.size > 1 && { newRates: 0 }) }, way, seen);
    }),
    runs(250),
  );
  expect([...seen]).toEqual(expect.arrayContaining(['worker-dies', 'time-is-up', 'task-cancelled', 'pool-wakes']));
});
