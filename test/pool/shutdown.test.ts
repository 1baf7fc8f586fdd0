import { createPool, workerPool } from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import { firstValueFrom, noop, Observable, Subject } from 'rxjs';
import { expect, it, vi } from 'vitest';
import { collect, fakeTimeForEach, settle } from '../support/pipes.js';
import { latest } from '../support/pools.js';
import { solveOn } from '../support/solve-on.js';

fakeTimeForEach();

const echo = (n: number): number => n;

it.each([
  ['teardown', 'result'],
  ['result', 'teardown'],
] as const)('a run does not complete after the last %s alone, but waits for the last %s', async (first, second) => {
  const gates = { teardown: new Subject<void>(), result: new Subject<void>() };
  const pool$ = workerPool({
    scheduler: [1],
    worker: inlineWorker(echo, { teardown: () => firstValueFrom(gates.teardown) }),
    processResult: () => firstValueFrom(gates.result),
    size: 1,
    stopTimeout: 1e9,
  });
  const run = collect(pool$);
  await vi.advanceTimersByTimeAsync(100);
  gates[first].next();
  await vi.advanceTimersByTimeAsync(100);
  expect(latest(pool$.quorum$).allStopped).toBe(first === 'teardown');
  expect([run.ending, latest(pool$.status$).phase]).toEqual([undefined, 'draining']);
  gates[second].next();
  await settle();
  expect(run.ending).toBe('complete');
});

it('a pool without workers closes', async () => {
  const pool = createPool(inlineWorker(echo), { size: { min: 0, max: 1 } });
  await pool.close();
  expect(latest(pool.status$)).toMatchObject({ phase: 'stopped', workers: [] });
});

it('a scheduler that closes an idle pool while it is being subscribed to still gets its tasks solved', async () => {
  const pool = createPool(inlineWorker(echo), { size: 1 });
  await settle(pool.waitUntilReady());
  const tasks$ = new Observable<number>((subscriber) => {
    subscriber.next(1);
    void pool.close();
  });
  const run = collect(solveOn(pool, tasks$, { onInterrupted: noop }));
  await settle();
  expect([run.values, run.ending, latest(pool.status$).phase]).toEqual([[1], 'complete', 'stopped']);
});
