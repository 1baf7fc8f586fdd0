import { describe, expect, it } from 'vitest';
import {
  afterCrash,
  type Evidence,
  falseAlarm,
  HEARTBEAT_MS,
  NO_EVIDENCE,
  waitOf,
} from '../../../src/addons/journal/crashes/crash-evidence.js';

function randomFrom(seed: number): () => number {
  let state = seed;
  return () => {
    state = (Math.imul(state, 1664525) + 1013904223) >>> 0;
    return state / 2 ** 32;
  };
}

/**
 * Runs tasks of equal duration in isolation. `lifeOf` determines when a run is killed. Returns the number of kills
 * before a task was blamed.
 */
function endsUntilBlame(taskMs: number, lifeOf: (waitMs: number) => number, most: number): number | undefined {
  let evidence: Evidence = NO_EVIDENCE;
  for (let crashes = 1; crashes <= most; crashes++) {
    const { suspect } = evidence;
    const waitMs = suspect ? waitOf(suspect) : 0;
    const trialMs = lifeOf(waitMs);
    const trial = suspect && { trialAt: 0, leasedAt: waitMs };
    const beatAt = trialMs - (trialMs % HEARTBEAT_MS);
    if (suspect && trialMs > waitMs + taskMs) evidence = afterCrash(falseAlarm(evidence), 0);
    else evidence = afterCrash({ ...evidence, ...trial, alone: trialMs < waitMs ? undefined : 'task' }, beatAt);
    if ('task' in evidence.poisonTasks) return crashes;
  }
  return undefined;
}

describe.each([1, 100, 2_000, Number.POSITIVE_INFINITY])(
  '1,000 external kills do not mark a task of %d ms as poison',
  (taskMs) => {
    it.each<[string, (random: number) => number]>([
      ['at a fixed time', () => 1],
      ['at about the same time', (random) => 0.95 + 0.1 * random],
      ['at any time', (random) => 2 * random],
      ['at exponentially distributed times', (random) => -Math.log(1 - random)],
    ])('%s', (_, share) => {
      const random = randomFrom(1);
      const means = [100, 1_002, 1_500, 2_003, 3_000, 10_000, 3_600_000];
      expect(means.filter((meanMs) => endsUntilBlame(taskMs, () => meanMs * share(random()), 1_000))).toEqual([]);
    });
  },
);

it.each([
  ['at once', 1, 0, 3],
  ['after a second', 1_000, 0.02, 5],
  ['after 8 to 12 minutes', 600_000, 0.4, 6],
])('a task that kills the process %s is identified quickly', (_, meanMs, spread, most) => {
  const random = randomFrom(1);
  const lifeOf = (waitMs: number) => waitMs + meanMs * (1 + spread * (random() - 0.5));
  for (let round = 0; round < 100; round++) {
    expect(endsUntilBlame(Number.POSITIVE_INFINITY, lifeOf, 20)).toBeLessThanOrEqual(most);
  }
});

it('a trial without heartbeats is inconclusive', () => {
  const suspect = { name: 'task', crashes: 2, runTime: 0, trialMs: 1_000, probability: 0.001 };
  const trial = { ...NO_EVIDENCE, suspect, alone: 'task', trialAt: 500, leasedAt: 2_500 };
  expect([afterCrash(trial, 2_500).poisonTasks, afterCrash(trial, 0).poisonTasks]).toEqual([{ task: 3 }, {}]);
});
