import { mapAsync, pullFrom } from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import { lastValueFrom, toArray } from 'rxjs';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import insertWorker, { type Row } from '../../docs/assets/snippets/recipes/insert.worker.js';
import { insertInBatches } from '../../docs/assets/snippets/recipes/insert-in-batches.js';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

const COUNT = 2_050;
const BAD_IDS = [0, 142, 143, COUNT - 1];

it.each(['workers', 'consumer'])('pauses the source for blocked %s, and loses no good row', async (blocked) => {
  let pulled = 0;
  function* rows() {
    for (let id = 0; id < COUNT; id++) {
      pulled++;
      yield { id, name: BAD_IDS.includes(id) ? '' : 'name' };
    }
  }
  const unblocked = new Promise((resolve) => setTimeout(resolve, 60_000));
  const blockedWorker = inlineWorker(async (batch: Row[], context) => {
    await unblocked;
    return insertWorker.solve(batch, context as never);
  });
  const finished = lastValueFrom(
    pullFrom(rows).pipe(
      insertInBatches(blocked === 'workers' ? (blockedWorker as typeof insertWorker) : insertWorker),
      mapAsync((result) => (blocked === 'consumer' ? unblocked.then(() => result) : result)),
      toArray(),
    ),
  );

  await vi.advanceTimersByTimeAsync(59_000);
  expect(pulled).toBeGreaterThanOrEqual(600);
  expect(pulled).toBeLessThanOrEqual(1_300);

  await vi.runAllTimersAsync();
  const results = (await finished).sort((a, b) => a.row.id - b.row.id);
  expect(results.map(({ row }) => row.id)).toEqual([...Array(COUNT).keys()]);
  expect(results.filter(({ error }) => error).map(({ row }) => row.id)).toEqual(BAD_IDS);
});
