import { expect, test } from 'vitest';
import { AffinityHistory } from '../../../src/dispatch/queue/routing/affinity-history.js';
import { AffinityIndex } from '../../../src/dispatch/queue/routing/affinity-index.js';
import type { Entry } from '../../../src/dispatch/queue/routing/entry.js';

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
