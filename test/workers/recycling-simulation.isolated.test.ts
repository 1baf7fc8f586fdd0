import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { createPool } from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import { lastValueFrom } from 'rxjs';
import { expect, test } from 'vitest';
import { scaled } from '../support/property-runs.js';
import { solveOn } from '../support/solve-on.js';

setFlagsFromString('--expose-gc');
const collectGarbage = runInNewContext('gc') as () => void;

test('recycled workers are garbage-collected', async () => {
  const workers = scaled(10_000);
  let started = 0;
  let collected = 0;
  const registry = new FinalizationRegistry<undefined>(() => {
    collected++;
  });
  // Each worker has its own copy of `workerData`, and nothing else refers to it.
  const worker = inlineWorker((task: number) => task + 1, {
    setup(own) {
      started++;
      registry.register(own as object, undefined);
    },
  });
  const pool = createPool(worker, { size: 2, queueCapacity: 4, recycle: { maxTasks: 1 }, workerData: {} });
  await lastValueFrom(
    solveOn(
      pool,
      (function* () {
        for (let task = 0; started < workers; task++) yield task;
      })(),
    ),
  );
  await pool.close();
  const turn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));
  for (let turns = 0; turns < 50 && collected < started; turns++) {
    collectGarbage();
    await turn();
  }
  expect(collected).toBeGreaterThanOrEqual(workers - 2);
});

test('stops replacing workers that fail on their own, although each is due for recycling', async () => {
  let failures = 0;
  const onBroadcast = (): void => {
    if (++failures < 20) throw new Error('no such setting');
  };
  const pool = createPool(
    inlineWorker((task: number) => task, { onBroadcast }),
    { size: 1, recycle: { maxTasks: 1 } },
  );
  pool.broadcast('bad');
  await expect(pool.run(1)).rejects.toMatchObject({ name: 'SpawnError' });
  await pool.terminate();
});
