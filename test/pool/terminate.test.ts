import { Worker } from 'node:worker_threads';
import { createPool, type PoolOptions, pullFrom, solveWith, workerPool } from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import { firstValueFrom, noop, Subject, takeUntil } from 'rxjs';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { fakeTimeForEach } from '../support/fake-time.js';
import { gate, valuesOf } from '../support/gate.js';
import { fixture } from '../support/pools.js';
import { waitUntil } from '../support/wait-for.js';

describe('solvers that ignore their signal', () => {
  fakeTimeForEach();

  const sleep = (ms: number) => new Promise<void>((resolve) => setTimeout(resolve, ms));

  it.each<[string, PoolOptions, number]>([
    ['terminate', {}, 1],
    ['terminate', { gracePeriod: 0 }, 0],
    ['terminate', { gracePeriod: 1_000 }, 2],
    ['abort', {}, 2],
    ['unsubscribe', {}, 2],
  ])('for 200 and 300 ms after %s with %o: %i workers finish a slow teardown', async (ending, options, expected) => {
    const tornDown = vi.fn();
    const worker = inlineWorker(sleep, { teardown: () => sleep(4_000).then(tornDown) });
    const aborter = new AbortController();
    const pool$ = workerPool({ ...options, scheduler: [1_200, 1_300], worker, size: 2, signal: aborter.signal });
    const subscription = pool$.subscribe({ error: noop });
    await vi.advanceTimersByTimeAsync(1_000);
    if (ending === 'terminate') void pool$.terminate();
    else if (ending === 'abort') aborter.abort();
    else subscription.unsubscribe();
    await vi.advanceTimersByTimeAsync(10_000);
    expect(tornDown).toHaveBeenCalledTimes(expected);
  });
});

describe.each(['thread', 'process'] as const)('terminate() of a %s', (isolation) => {
  it.each(['waits', 'blocks'])('does not wait for stopTimeout if the solver %s', async (manner) => {
    const pool = createPool(fixture('pool/endless.worker.mjs'), { size: 1, isolation, stopTimeout: 3_600_000 });
    const call = pool.run(manner, { onProgress: () => void pool.terminate('enough') });
    await expect(call).rejects.toBe('enough');
    await pool.terminate();
  });
});

describe('a worker with slow messages, whose solver checks context.aborted,', () => {
  const sent$ = new Subject<void>();
  const worker = () => {
    const thread = new Worker(fixture('pool/until-aborted.worker.mjs'));
    const post = thread.postMessage.bind(thread);
    thread.postMessage = (...args) => {
      setTimeout(() => post(...args), 20);
      sent$.next();
    };
    return thread;
  };
  // The short tasks make the batches grow.
  const scheduler = Array.from({ length: 1_000 }, (_, index) => index >= 500);
  const options = { size: 1, gracePeriod: 3_600_000, stopTimeout: 3_600_000 };

  it('stops when the pool is terminated', async () => {
    const onProgress = (): void => void pool$.terminate('enough');
    const pool$ = workerPool({ ...options, scheduler, worker, onProgress });
    await expect(pool$.forEach(noop)).rejects.toBe('enough');
  });

  it('starts no other task when its stream is cancelled', async () => {
    const started = gate();
    await using pool = createPool(worker, { ...options, workerData: started.cells });
    await pullFrom(scheduler)
      .pipe(solveWith(pool), takeUntil(started.arrived(1)))
      .forEach(noop);
    await pool.run(false);
    expect(valuesOf(started.cells, 2)).toEqual([0, 1]);
  });

  it('stops a call that was cancelled on its way to the worker', async () => {
    await using pool = createPool(worker, options);
    await pool.run(false);
    await pool
      .run$(true)
      .pipe(takeUntil(firstValueFrom(sent$)))
      .forEach(noop);
    await expect(pool.run(false)).resolves.toBeUndefined();
  });
});

it('replaces a worker that froze between tasks, once a call to it is cancelled', async () => {
  const frozen = gate();
  const pool = createPool(fixture('pool/freezes-later.worker.mjs'), { size: 1, stopTimeout: 1_000 });
  onTestFinished(() => pool.terminate());
  await pool.run(frozen.cells);
  await frozen.arrived(1);
  await pool
    .run$(null)
    .pipe(takeUntil(waitUntil(() => pool.status.inFlight === 1)))
    .forEach(noop);
  await pool.run(null);
  expect(pool.status.lostWorkers).toBe(1);
});
