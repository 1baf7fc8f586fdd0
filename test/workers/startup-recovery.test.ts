import { createPool, SpawnError } from 'rearguard';
import { expect, it } from 'vitest';
import { expectNothingLeftBehind } from '../support/leaks.js';
import { closed, fixture, open } from '../support/pools.js';
import { warnings } from '../support/warnings.js';

expectNothingLeftBehind();

it('rejects waitUntilReady() immediately and permanently if the worker file is missing', async () => {
  const pool = createPool(fixture('no-such.worker.mjs'), { size: 1 });
  await expect(pool.waitUntilReady()).rejects.toBeInstanceOf(SpawnError);
  await expect(pool.waitUntilReady()).rejects.toBeInstanceOf(SpawnError);
  await pool.close();
});

it('warns once of a limit below the size of a fresh worker', async () => {
  const notified = warnings();
  const pool = open({ recycle: { maxHeapMb: 0.5 } });
  await pool.waitUntilReady();
  expect(notified.map(([message]) => message)).toEqual([
    expect.stringMatching(/maxHeapMb is 0.5, but a fresh worker uses \d+ MiB/),
  ]);
  await closed(pool);
});
