// A pool that has begun to close, or has failed, remembers why.
import { createPool, pullFrom, solveWith, workerPool } from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import { identity, interval, mergeMap, of } from 'rxjs';
import { expect, it } from 'vitest';
import { fakeTimeForEach, pass, passUntil, settle, settled, wait } from '../support/fake-time.js';
import { collect, counted } from '../support/pipes.js';
import { warnings } from '../support/warnings.js';

fakeTimeForEach();

const sleeper = inlineWorker((ms: number, { signal }) => wait(ms, signal));

it('a draining pool cannot be paused, and its last status still says that it was closed', async () => {
  const pool$ = workerPool({ scheduler: counted(Infinity), worker: sleeper, size: 1, queueCapacity: 8 });
  const run = collect(pool$);
  await pass(100);
  pool$.drain();
  await pass(1);
  pool$.pause();
  await settle();
  expect([run.ending, pool$.status.closing]).toEqual(['complete', true]);
});

it('a pool that fails for each of its workers keeps the first error', async () => {
  const pool = createPool(sleeper, { size: 2, serializer: { encode: identity, decode: identity } });
  const [first] = await settled(pool.run(1));
  await settle();
  await expect(pool.run(1)).rejects.toBe(first);
  await settle(pool.close());
});

it('a closing pool warns of one endless input, although its other stream has no input left', async () => {
  const warned = warnings();
  const pool = createPool(sleeper, { size: 2 });
  collect(
    of(1).pipe(
      mergeMap(() => interval(100)),
      solveWith(pool),
    ),
  );
  collect(pullFrom([30_000]).pipe(solveWith(pool)));
  await pass(500);
  void pool.close();
  await pass(10_000);
  expect(warned).toMatchObject([
    [expect.stringContaining('its input is still open'), { code: 'REARGUARD_INPUT_STILL_OPEN' }],
  ]);
  await passUntil(pool.terminate());
});
