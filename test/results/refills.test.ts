// A consumer that takes buffered results frees capacity, which the pool refills with tasks from its source.
import { setImmediate as nextTurn } from 'node:timers/promises';
import { createPool, mapAsync, pullFrom, solveWith } from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import { expect, it, vi } from 'vitest';
import { inVirtualTime, wait } from '../support/fake-time.js';
import { counted } from '../support/pipes.js';
import { all, echoes, open, until } from '../support/pools.js';
import { iterateOn } from '../support/solve-on.js';

it('a refill waits for a turn of the event loop while the consumer has enough results left', async () => {
  await using pool = open({ size: 1, queueCapacity: 4 });
  const results = iterateOn(pool, echoes(100))[Symbol.asyncIterator]();
  await results.next();
  await until(pool.status$, ({ inFlight, buffered }) => inFlight === 0 && buffered >= 4);
  await nextTurn();
  const started = () => pool.status.done + pool.status.inFlight;
  const before = started();
  await results.next();
  const atOnce = started();
  await until(pool.status$, () => started() > before);
  await results.return?.();
  expect(atOnce).toBe(before);
});

it.each([65, 255])('a consumer that has taken %i results can wait until as many more tasks are read', (count) =>
  inVirtualTime(async () => {
    await using pool = createPool(inlineWorker(String), { size: 1 });
    const source = counted(Infinity);
    const results = iterateOn(pool, source)[Symbol.asyncIterator]();
    await results.next();
    await wait(1_000);
    const before = source.pulled;
    for (let taken = 0; taken < count; taken++) await results.next();
    await wait(1_000);
    await results.return?.();
    expect(source.pulled - before).toBe(count);
  }),
);

it('no timer is left when a consumer has emptied the buffer', () =>
  inVirtualTime(async () => {
    await all(
      pullFrom([1, 2, 3]).pipe(
        solveWith(inlineWorker(String), { queueCapacity: 16 }),
        mapAsync(() => wait(1)),
      ),
    );
    expect(vi.getTimerCount()).toBe(0);
  }));
