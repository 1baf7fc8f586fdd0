// Whether the consumers of other libraries pause and stop a pool. Those of browsers are tested in test/compat/browser.
import 'rxjs9';
import { once } from 'node:events';
import { Readable } from 'node:stream';
import { workerPool } from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import { of } from 'rxjs';
import { afterEach, expect, it, vi } from 'vitest';
import { waitUntil } from '../../support/wait-for.js';

const TASKS = 1_000;

function countedPool() {
  const source = { pulled: 0, isClosed: false };
  function* scheduler() {
    try {
      while (source.pulled < TASKS) yield source.pulled++;
    } finally {
      source.isClosed = true;
    }
  }
  const worker = inlineWorker((n: number) => n);
  return { source, results$: workerPool({ scheduler, worker, size: 1, queueCapacity: 4 }) };
}

afterEach(() => {
  vi.useRealTimers();
});

it('Readable.from pauses a pool, and ends it', async () => {
  vi.useFakeTimers();
  const { source, results$ } = countedPool();
  const stream = Readable.from(results$);
  const isReadable = once(stream, 'readable');
  await vi.advanceTimersByTimeAsync(10_000);
  await isReadable;
  expect(source).toEqual({ pulled: expect.toSatisfy((pulled: number) => pulled < 100), isClosed: false });
  stream.destroy();
  await waitUntil(() => source.isClosed);
  expect(source.pulled).toBeLessThan(100);
});

it('RxJS 9 receives results, and stops the pool on unsubscribe', async () => {
  const { source, results$ } = countedPool();
  expect(await Observable.from(results$).take(3).toArray()).toEqual([0, 1, 2]);
  await waitUntil(() => source.isClosed);
  expect(source.pulled).toBeLessThan(100);
});

it('RxJS 9 does not pause a pool', async () => {
  const { source, results$ } = countedPool();
  Observable.from(results$)
    .flatMap(() => new Promise(() => undefined))
    .subscribe({});
  await waitUntil(() => source.isClosed);
  expect(source.pulled).toBe(TASKS);
});

it('RxJS 9 rejects a plain Observable of RxJS 7', () => {
  expect(() => Observable.from(of(1) as never)).toThrow(TypeError);
});
