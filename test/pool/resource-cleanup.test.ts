import { getEventListeners } from 'node:events';
import { setImmediate as turn } from 'node:timers/promises';
import { Worker } from 'node:worker_threads';
import { drainOnSignals, type Pool, workerPool } from 'rearguard';
import { lastValueFrom, NEVER, of, Subject } from 'rxjs';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { openInline } from '../support/inline-pool.js';
import { expectNothingLeftBehind } from '../support/leaks.js';
import { fixture, type TestTask } from '../support/pools.js';
import { solveOn } from '../support/solve-on.js';

const worker = fixture('any.worker.mjs');
const listeners = (signal: AbortSignal): number => getEventListeners(signal, 'abort').length;
const handlers = (): number => process.listenerCount('SIGTERM') + process.listenerCount('SIGINT');

const warnings: Error[] = [];
const warned = (warning: Error): void => void warnings.push(warning);
beforeEach(() => {
  warnings.length = 0;
  process.on('warning', warned);
});
afterEach(async () => {
  // Node emits warnings in a later tick.
  await turn();
  process.off('warning', warned);
  expect(warnings).toEqual([]);
});
expectNothingLeftBehind();

describe('resource cleanup', () => {
  it('twelve pools that are drained on signals, twenty calls and streams on one signal: one listener each', async () => {
    const controller = new AbortController();
    const { signal } = controller;
    const before = handlers();
    const pools: Pool<TestTask, unknown>[] = Array.from({ length: 12 }, () => openInline({ size: 1 }));
    for (const pool of pools) drainOnSignals(pool);
    const ends = Array.from({ length: 20 }, (_, i) => [
      (pools[i % 12] as Pool<TestTask, unknown>).run({ do: 'untilAborted' }, { signal }),
      lastValueFrom(solveOn(pools[i % 12] as Pool<TestTask, unknown>, NEVER, { signal })),
    ]).flat();
    for (const end of ends) end.catch(() => undefined);
    expect(listeners(signal)).toBe(1);
    expect(handlers()).toBe(before + 2);
    controller.abort();
    for (const end of ends) await expect(end).rejects.toBe(signal.reason);
    expect(listeners(signal)).toBe(0);
    await Promise.all(pools.map((pool) => pool.terminate()));
    expect(handlers()).toBe(before);
  });

  it("the pool removes its listeners from a factory's worker after it has exited", async () => {
    const made: Worker[] = [];
    const create = () => {
      const one = new Worker(worker);
      made.push(one);
      return one;
    };
    await lastValueFrom(workerPool({ scheduler: of({ do: 'echo', value: 1 }), worker: create, size: 2 }));
    expect(made).toHaveLength(2);
    for (const one of made) expect(one.eventNames()).toEqual([]);
  });

  it('a signal that is aborted already: no thread is started, and a hot source not subscribed to', async () => {
    const made: unknown[] = [];
    const create = () => {
      made.push(1);
      return new Worker(worker);
    };
    const signal = AbortSignal.abort(new Error('not any more'));
    const hot$ = new Subject<unknown>();
    await expect(lastValueFrom(workerPool({ scheduler: hot$, worker: create, size: 2, signal }))).rejects.toBe(
      signal.reason,
    );
    expect(made).toEqual([]);
    expect(hot$.observed).toBe(false);
  });
});
