import { describe, expect, test } from 'vitest';
import { explore } from '../support/model/explore.js';
import { feed, type TaskScript, task, type WorldScript, world } from '../support/model/script.js';
import { sized } from '../support/property-runs.js';

const [later, b, c] = [task('a', { rests: 1 }), task('b'), task('c')];
const keyed = (each: TaskScript): TaskScript => ({ ...each, marks: { key: 'k' } });
const keyRules = { concurrency: 2, rate: undefined, fair: false };
const one = { workers: 1 };

describe('nothing that rests is handed out, and every run ends, when a solver asks for a rest and', () => {
  const worlds: [string, WorldScript][] = [
    ['tasks wait behind it in its worker', world([feed([later, b, c])], { ...one, batch: 3 })],
    ['its task is cancelled', world([feed([later, b], { taskCancels: 1 })], one)],
    ['its key has more tasks', world([feed([keyed(later), keyed(b), c], { keyRules })], { ...one, batch: 2 })],
    [
      'another task asks too',
      world([feed([later, task('b', { rests: 1 })], { ordered: true })], { ...one, concurrency: 2 }),
    ],
    ['its worker is lost', world([feed([later, b])], { ...one, batch: 2, losses: 1, running: 'unknown' })],
  ];
  test.each(sized(worlds))('%s', (_when, script) => {
    expect(explore(script).kinds).toContain('pool-wakes');
  });
});
