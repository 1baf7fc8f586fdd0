import type { Outcome } from 'rearguard';
import { takeWhile, tap } from 'rxjs';
import { expect, it } from 'vitest';
import { expectNothingLeftBehind } from '../support/leaks.js';
import { all, closed, open, type TestTask } from '../support/pools.js';
import { outcomesOn, solveOn } from '../support/solve-on.js';

expectNothingLeftBehind();

/** Yields tasks forever. Each keeps its thread busy for `ms`. */
function* busy(ms: number): Generator<TestTask> {
  for (;;) yield { do: 'busy', ms };
}

it('streams of short and long tasks get equal worker time', async () => {
  const pool = open({ queueCapacity: 64 });
  const given = { short: 0, long: 0 };
  const isOn = (): boolean => Math.min(given.short, given.long) < 600;
  const count =
    (stream: 'short' | 'long') =>
    ({ runTime }: Outcome<TestTask, unknown>): void => {
      given[stream] += runTime;
    };
  await Promise.all([
    all(outcomesOn(pool, () => busy(1)).pipe(tap(count('short')), takeWhile(isOn))),
    all(outcomesOn(pool, () => busy(40)).pipe(tap(count('long')), takeWhile(isOn))),
  ]);
  // With simple round-robin the short tasks would have had a twentieth of the time.
  expect(given.short / given.long).toBeGreaterThan(0.5);
  expect(given.short / given.long).toBeLessThan(2);
  await closed(pool);
});

it('a call among a stream of long tasks is next when a worker is free', async () => {
  const pool = open({ queueCapacity: 64 });
  let results = 0;
  let resolve: () => void = () => undefined;
  const started = new Promise<void>((go) => {
    resolve = go;
  });
  const stream = solveOn(pool, () => busy(20)).subscribe(() => {
    if (++results === 4) resolve();
  });
  await started;
  for (let calls = 0; calls < 5; calls++) {
    const before = results;
    expect(await pool.run({ do: 'echo', value: calls })).toBe(calls);
    // The tasks that were running, and one that was dispatched with the call.
    expect(results - before).toBeLessThanOrEqual(4);
  }
  stream.unsubscribe();
  await closed(pool);
});

it('an infinite stream is not starved by continuous calls', async () => {
  const pool = open({ queueCapacity: 64 });
  let isOver = false;
  const caller = async (): Promise<void> => {
    while (!isOver) await pool.run({ do: 'busy', ms: 2 });
  };
  const callers = Array.from({ length: 8 }, caller);
  let results = 0;
  await all(solveOn(pool, () => busy(2)).pipe(takeWhile(() => ++results < 100)));
  isOver = true;
  await Promise.all(callers);
  await closed(pool);
});
