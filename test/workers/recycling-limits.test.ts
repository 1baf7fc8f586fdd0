import { expect, it } from 'vitest';
import { openInline } from '../support/inline-pool.js';
import { expectNothingLeftBehind } from '../support/leaks.js';
import { closed, open, type TestTask } from '../support/pools.js';

expectNothingLeftBehind();

const contexts = (count: number): TestTask[] => Array.from({ length: count }, () => ({ do: 'context' }));

/** Returns how many tasks each worker has run. */
function shares(results: readonly unknown[]): number[] {
  const counts = new Map<number, number>();
  for (const { workerId } of results as { workerId: number }[]) counts.set(workerId, (counts.get(workerId) ?? 0) + 1);
  return [...counts.values()];
}

it('with maxTasks: 1 each task has a dedicated worker', async () => {
  const pool = openInline({ size: 2, recycle: { maxTasks: 1 } });
  const results = await Promise.all(contexts(4).map((action) => pool.run(action)));
  expect(shares(results)).toEqual(new Array(4).fill(1));
  expect(await closed(pool)).toMatchObject({ done: 4, retried: 0, lostWorkers: 0 });
});

it('attempts that fail count, too', async () => {
  const seen: number[] = [];
  const pool = openInline({ size: 1, recycle: { maxTasks: 1 } });
  const turns = [{ do: 'throw', message: 'not yet' }, { do: 'context' }];
  for (let i = 0; i < 2; i++) {
    const { workerId } = (await pool.run({ do: 'inTurn', turns }, { retry: 1 })) as { workerId: number };
    seen.push(workerId);
  }
  expect(seen).toEqual([2, 4]);
  expect(await closed(pool)).toMatchObject({ done: 2, retried: 2, lostWorkers: 0 });
});

it('a task that could not be sent does not count towards maxTasks', async () => {
  const pool = openInline({ size: 1, recycle: { maxTasks: 2 } });
  await expect(pool.run({ do: 'echo', value: () => undefined })).rejects.toMatchObject({ name: 'TaskError' });
  expect(await pool.run({ do: 'context' })).toMatchObject({ workerId: 1 });
  expect(await pool.run({ do: 'context' })).toMatchObject({ workerId: 1 });
  expect(await pool.run({ do: 'context' })).toMatchObject({ workerId: 2 });
  await closed(pool);
});

it('no more tasks run at a time than there are workers', async () => {
  const running = new Int32Array(new SharedArrayBuffer(8));
  const pool = open({ size: 2, recycle: { maxTasks: 1 } });
  const actions = Array.from({ length: 5 }, () => ({ do: 'counted', cells: running, ms: 20 }));
  const most = (await Promise.all(actions.map((action) => pool.run(action)))) as number[];
  expect(Math.max(...most)).toBeLessThanOrEqual(2);
  await closed(pool);
});
