import fc from 'fast-check';
import { expect, test } from 'vitest';
import { runs, runsMs } from '../../support/property-runs.js';
import { Run, type Script, script } from './result-credit-script.js';

/** Runs that once stalled: a turn was left to a new task that could not begin. */
const STALLED: [Script][] = [
  [{ resultCapacity: 3, concurrency: 2, batch: 1, tasks: [3, 0, 2, 0], moves: [43693, 7632, 0, 0, 14889] }],
  [
    {
      resultCapacity: 1,
      concurrency: 2,
      batch: 1,
      tasks: [2, 1, 4],
      moves: [0, 34317, 60377, 41532, 0, 59657, 61325],
    },
  ],
];

test(
  'credit never goes beyond the room for results, and is never the reason that a run does not end',
  () => {
    fc.assert(
      fc.property(script, (given) => new Run(given).play(given.moves)),
      { ...runs(300), examples: STALLED },
    );
  },
  runsMs(60_000),
);

test(
  'in order: all results of a task, then those of the next, each once; and nobody waits for good',
  () => {
    let blocked = 0;
    fc.assert(
      fc.property(script, fc.constantFrom(0, 0, 2, 3), fc.boolean(), (given, keys, hasSpares) => {
        const run = new Run(given, { keys, hasSpares });
        run.play(given.moves);
        blocked += run.blocked;
        const seqs = run.out.map(({ seq }) => seq);
        expect(seqs).toEqual(seqs.toSorted((a, b) => a - b));
        for (const [seq, parts] of given.tasks.entries()) {
          const values = run.out.filter((each) => each.seq === seq).map(({ value }) => value);
          const all = parts < 0 ? ['single'] : Array.from({ length: parts }, (_, i) => String(i));
          // A cancelled task has emitted only its first results.
          expect(values).toEqual(all.slice(0, values.length));
          if (!run.cancelled.has(seq)) expect(values).toEqual(all);
        }
      }),
      runs(300),
    );
    // Without any blocked head the runs would prove little.
    expect(blocked).toBeGreaterThan(0);
  },
  runsMs(60_000),
);
