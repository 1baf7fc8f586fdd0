import fc from 'fast-check';
import { expect, test } from 'vitest';
import { arbitraryWay, arbitraryWorld } from '../support/model/arbitrary-world.js';
import { EVERY_KIND } from '../support/model/moves.js';
import { walk } from '../support/model/walk.js';
import { runs, scaled } from '../support/property-runs.js';

const arbitraryExtras = fc.record({
  isAtOnce: fc.boolean(),
  hearsOfFailures: fc.boolean(),
  gates: fc.nat(1),
});

test('every invariant holds at every step of long runs with many workers, streams, children, retries, time-outs, losses, forced ends, replacements and cancellations', () => {
  const seen = new Set<string>();
  const counts = { done: 0, failed: 0, cancelled: 0, retried: 0 };
  fc.assert(
    fc.property(
      arbitraryWorld,
      arbitraryWay,
      arbitraryExtras,
      (script, way, { isAtOnce, hearsOfFailures, ...more }) => {
        const feeds = script.feeds.map((each) => {
          const consumer = isAtOnce && each.consumer === 'prompt' ? ('at once' as const) : each.consumer;
          return { ...each, consumer, hearsOfFailures };
        });
        const { closedFeedCounts } = walk({ ...script, ...more, feeds }, way, seen).plan;
        for (const count of ['done', 'failed', 'cancelled', 'retried'] as const)
          counts[count] += closedFeedCounts[count];
      },
    ),
    runs(1500),
  );
  // These tasks have no ids.
  expect([...seen].sort()).toEqual(EVERY_KIND.filter((kind) => kind !== 'outcome-arrives'));
  expect(Math.min(...Object.values(counts))).toBeGreaterThan(scaled(300));
});
