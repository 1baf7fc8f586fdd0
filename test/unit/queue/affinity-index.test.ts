import { expect, test, vi } from 'vitest';
import { AffinityHistory } from '../../../src/addons/keys/affinity-history.js';
import { AffinityIndex } from '../../../src/addons/keys/affinity-index.js';
import type { Entry } from '../../../src/addons/keys/entry.js';
import { FreeWorkers } from '../../../src/addons/keys/free-workers.js';
import type { WorkerView } from '../../../src/pool/extension.js';

const PATIENCE = 20;
const [BUSY, IDLE] = [1, 2];

const entryOf = (queuedAt: number, priority: number): Entry =>
  ({ task: { queuedAt, priority }, affinity: 'a', rank: priority, turn: queuedAt }) as Entry;

test('a retry waits for its worker no longer than its own patience, also behind a more urgent task', () => {
  const history = new AffinityHistory();
  history.record(BUSY, 'a');
  const index = new AffinityIndex(history, new FreeWorkers(history), PATIENCE);
  const [retry, urgent] = [entryOf(0, 0), entryOf(10, 1)];
  for (const entry of [retry, urgent]) index.add(entry);
  const chooseAt = (now: number, returned?: Entry) =>
    index.choose(urgent, { first: IDLE, has: (id) => id === IDLE }, now, () => true, returned);

  expect(chooseAt(10)).toBe(10 + PATIENCE);
  expect(chooseAt(10, retry)).toBe(PATIENCE);
  expect(chooseAt(PATIENCE, retry)).toEqual([retry, IDLE]);
});

test('the work of a choice does not grow with the workers, even if half of them have nothing to wait for', () => {
  const looksPerTask = (size: number): number => {
    const history = new AffinityHistory();
    const free = new FreeWorkers(history);
    const index = new AffinityIndex(history, free, PATIENCE);
    const set = (id: number, isFree: boolean) => free.update({ id, unanswered: 0 } as WorkerView, isFree);
    const entries = Array.from({ length: size }, (_, id) => ({ ...entryOf(0, 0), affinity: id, turn: id }));
    for (let id = size; id < 2 * size; id++) set(id, true);
    for (const [id, entry] of entries.entries()) {
      history.record(id, id);
      index.add(entry);
    }
    const spies = [vi.spyOn(history, 'ownerOf'), vi.spyOn(history, 'latestOf')];
    const choose = () =>
      index.choose(entries[0] as Entry, { first: size, has: (id) => free.has(id) }, 0, () => true, undefined);
    for (let id = size - 1; id > 0; id--) {
      expect(choose()).toBe(PATIENCE);
      set(id, true);
      expect(choose()).toEqual([entries[id], id]);
      index.remove(entries[id] as Entry);
      set(id, false);
    }
    return spies.reduce((sum, spy) => sum + spy.mock.calls.length, 0) / size;
  };
  expect(looksPerTask(200)).toBeLessThan(1.5 * looksPerTask(20));
});
