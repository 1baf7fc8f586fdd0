import { expect, test } from 'vitest';
import { AffinityHistory } from '../../../src/addons/keys/affinity-history.js';
import { AffinityIndex } from '../../../src/addons/keys/affinity-index.js';
import type { Entry } from '../../../src/addons/keys/entry.js';

const PATIENCE = 20;
const [BUSY, IDLE] = [1, 2];

const entryOf = (queuedAt: number, priority: number): Entry =>
  ({ task: { queuedAt, priority }, affinity: 'a', rank: priority, turn: queuedAt }) as Entry;

test('a retry waits for its worker no longer than its own patience, also behind a more urgent task', () => {
  const history = new AffinityHistory();
  history.record(BUSY, 'a');
  const index = new AffinityIndex(history, PATIENCE);
  const [retry, urgent] = [entryOf(0, 0), entryOf(10, 1)];
  for (const entry of [retry, urgent]) index.add(entry);
  const chooseAt = (now: number, returned?: Entry) => index.choose(urgent, [IDLE], now, () => true, returned);

  expect(chooseAt(10)).toBe(10 + PATIENCE);
  expect(chooseAt(10, retry)).toBe(PATIENCE);
  expect(chooseAt(PATIENCE, retry)).toEqual([retry, IDLE]);
});
