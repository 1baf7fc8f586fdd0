import { getEventListeners } from 'node:events';
import { setImmediate as turn } from 'node:timers/promises';
import { inlineWorker } from 'rearguard/testing';
import { describe, expect, it } from 'vitest';
import { createPool } from '../../src/pool/create-pool.js';
import type { Pool } from '../../src/pool/pool.js';
import { OldController } from '../support/interop-fakes.js';
import { expectNothingLeftBehind } from '../support/leaks.js';

const solver = inlineWorker((task: unknown, { signal }) => {
  if (task === 'throw') throw new Error('as asked');
  if (task === 'wait') return new Promise((_, reject) => signal.addEventListener('abort', () => reject(signal.reason)));
  return task;
});

interface Scene {
  readonly pool: Pool<unknown, unknown>;
  readonly signal: AbortSignal;
  abort(): void;
}

const CALLS: [string, (scene: Scene) => Promise<unknown>][] = [
  ['it was solved', ({ pool, signal }) => pool.run(1, { signal })],
  ['its solver throws', ({ pool, signal }) => pool.run('throw', { signal })],
  ['it cannot be cloned', ({ pool, signal }) => pool.run(() => 1, { signal })],
  ['it is retried', ({ pool, signal }) => pool.run('throw', { signal, retry: { count: 1, delay: 1 } })],
  [
    'its retry policy throws',
    ({ pool, signal }) => {
      const shouldRetry = (): never => {
        throw new Error('no rule');
      };
      return pool.run('throw', { signal, retry: { count: 1, shouldRetry } });
    },
  ],
  ['it times out', ({ pool, signal }) => pool.run('wait', { signal, timeout: 1 })],
  [
    'the signal was aborted before',
    ({ pool, signal, abort }) => {
      abort();
      return pool.run(1, { signal });
    },
  ],
  [
    'the signal was aborted while it waited',
    ({ pool, signal, abort }) => {
      pool.pause();
      const call = pool.run(1, { signal });
      abort();
      return call;
    },
  ],
  [
    'the signal was aborted while it ran',
    async ({ pool, signal, abort }) => {
      const call = pool.run('wait', { signal });
      call.catch(() => undefined);
      await turn();
      abort();
      return call;
    },
  ],
  [
    'the signal was aborted while it waited for its next attempt',
    async ({ pool, signal, abort }) => {
      const call = pool.run('throw', { signal, retry: { count: 1, delay: 60_000 } });
      call.catch(() => undefined);
      await turn();
      await turn();
      abort();
      return call;
    },
  ],
  [
    'the signal was aborted while it was cloned',
    ({ pool, signal, abort }) => {
      const task = {
        get value() {
          abort();
          return 1;
        },
      };
      return pool.run(task, { signal });
    },
  ],
  [
    'the pool was closed before',
    async ({ pool, signal }) => {
      await pool.close();
      return pool.run(1, { signal });
    },
  ],
  [
    'the pool was terminated',
    ({ pool, signal }) => {
      const call = pool.run('wait', { signal });
      call.catch(() => undefined);
      return pool.terminate().then(() => call);
    },
  ],
  [
    'another call with the same signal continues',
    async ({ pool, signal, abort }) => {
      const first = pool.run(1, { signal });
      const other = pool.run('wait', { signal });
      other.catch(() => undefined);
      await first.catch(() => undefined);
      abort();
      return other;
    },
  ],
];

const SIGNALS: [string, () => { signal: AbortSignal; abort(): void; left(): number }][] = [
  [
    'a signal',
    () => {
      const controller = new AbortController();
      const { signal } = controller;
      return { signal, abort: () => controller.abort(), left: () => getEventListeners(signal, 'abort').length };
    },
  ],
  [
    'a signal without a reason',
    () => {
      const controller = new OldController();
      const signal = controller.signal as unknown as AbortSignal;
      return { signal, abort: () => controller.abort(), left: () => controller.signal.listeners.length };
    },
  ],
];

describe.each(SIGNALS)('no listener leaks on %s', (_, make) => {
  expectNothingLeftBehind();

  it.each(CALLS)('of a call, when %s', async (_, path) => {
    const { signal, abort, left } = make();
    const pool = createPool(solver, { size: 1, stopTimeout: 50, gracePeriod: 1 });
    await path({ pool, signal, abort }).catch(() => undefined);
    await turn();
    expect(left()).toBe(0);
    await pool.terminate();
  });
});
