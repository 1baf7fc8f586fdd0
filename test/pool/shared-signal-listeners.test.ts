import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { getEventListeners } from 'node:events';
import { setImmediate as turn } from 'node:timers/promises';
import { inlineWorker } from 'rearguard/testing';
import { lastValueFrom, NEVER, Observable } from 'rxjs';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { onAbort } from '../../src/interop.js';
import { createPool } from '../../src/pool/create-pool.js';
import { drainOnSignals } from '../../src/pool/drain-on-signals.js';
import { workerPool } from '../../src/pool/worker-pool.js';
import { expectNothingLeftBehind } from '../support/leaks.js';
import { FAIL_IF_INTERRUPTED } from '../support/pipes.js';
import { iterateOn, outcomesOn, solveOn } from '../support/solve-on.js';

const abortable = inlineWorker(
  (_task: unknown, { signal }) =>
    new Promise((_, reject) => signal.addEventListener('abort', () => reject(signal.reason))),
);
const MANY = 20;
const many = <V>(make: (i: number) => V): V[] => Array.from({ length: MANY }, (_, i) => make(i));
const listenersOf = (signal: AbortSignal): number => getEventListeners(signal, 'abort').length;
const listening = (): number => process.listenerCount('SIGTERM') + process.listenerCount('SIGINT');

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

const why = (ended: Promise<unknown>): Promise<unknown> =>
  ended.then(
    () => 'no error',
    (error: unknown) => error,
  );

it('twenty calls, streams, iterations and workerPools share one abort listener, and all are aborted', async () => {
  const controller = new AbortController();
  const { signal } = controller;
  const pool = createPool(abortable, { size: 1, stopTimeout: 50 });
  const ends = [
    ...many((i) => pool.run(i, { signal })),
    ...many((i) => lastValueFrom(solveOn(pool, [i], { signal }))),
    ...many((i) => lastValueFrom(outcomesOn(pool, [i], { signal }))),
    ...many((i) => iterateOn(pool, [i], { signal }).next()),
    ...many((i) => lastValueFrom(workerPool({ scheduler: [i], worker: abortable, size: 1, stopTimeout: 50, signal }))),
  ].map(why);
  expect(listenersOf(signal)).toBe(1);
  controller.abort();
  expect(listenersOf(signal)).toBe(0);
  expect(new Set(await Promise.all(ends))).toEqual(new Set([signal.reason]));
  await pool.close();
});

it('twenty pools on one signal share one listener, which is removed after the last pool ends', async () => {
  const { signal } = new AbortController();
  const pools = many(() =>
    createPool(
      inlineWorker((task: number) => task),
      { size: 1 },
    ),
  );
  const ends = pools.map((pool, i) => pool.run(i, { signal }));
  expect(listenersOf(signal)).toBe(1);
  await Promise.all(ends);
  expect(listenersOf(signal)).toBe(0);
  await Promise.all(pools.map((pool) => pool.close()));
});

it('a signal can be reused after its last listener is removed', () => {
  const controller = new AbortController();
  const observed: string[] = [];
  onAbort(controller.signal, () => observed.push('first'))();
  const leave = onAbort(controller.signal, () => observed.push('second'));
  onAbort(controller.signal, () => observed.push('third'));
  leave();
  leave();
  expect(listenersOf(controller.signal)).toBe(1);
  controller.abort();
  expect(observed).toEqual(['third']);
});

it('notifies all remaining listeners of a signal, even if one throws', () => {
  let tell: (() => void) | undefined;
  const signal = {
    aborted: false,
    addEventListener: (_: string, listener: () => void) => {
      tell = listener;
    },
    removeEventListener: () => undefined,
  } as unknown as AbortSignal;
  const observed: string[] = [];
  onAbort(signal, () => {
    observed.push('first');
    leave();
    throw new Error('of the first');
  });
  const leave = onAbort(signal, () => observed.push('second'));
  onAbort(signal, () => observed.push('third'));
  expect(() => tell?.()).toThrow('of the first');
  expect(observed).toEqual(['first', 'third']);
});

it('twenty pools that are drained on signals have one listener for each signal, which is removed with the last of them', async () => {
  const before = listening();
  const pools = many(() => createPool(abortable, { size: 1 }));
  const stops = pools.map((pool) => drainOnSignals(pool));
  expect(listening()).toBe(before + 2);
  for (const stop of stops.slice(1)) stop();
  expect(listening()).toBe(before + 2);
  await Promise.all(pools.map((pool) => pool.close()));
  expect(listening()).toBe(before);
});

it('a process signal reaches every listener that is still registered', async () => {
  const code = process.exitCode;
  const begun: number[] = [];
  const ends = many((i) => {
    const scheduler = new Observable<number>(() => {
      begun.push(i);
    });
    const pool$ = workerPool({ scheduler, worker: abortable, size: 1, ...FAIL_IF_INTERRUPTED });
    drainOnSignals(pool$);
    return new Promise((complete, error) => pool$.subscribe({ complete: () => complete('complete'), error })).catch(
      (error: Error) => error.name,
    );
  });
  expect(begun).toHaveLength(MANY);
  process.emit('SIGTERM');
  // The schedulers had not ended.
  expect(await Promise.all(ends)).toEqual(many(() => 'PoolClosedError'));
  process.exitCode = code;
});

it('a workerPool that was never subscribed to listens to nothing', () => {
  const before = listening();
  const { signal } = new AbortController();
  drainOnSignals(workerPool({ scheduler: NEVER, worker: abortable, signal }));
  expect(listening()).toBe(before);
  expect(listenersOf(signal)).toBe(0);
});

it('a diagnostics channel notifies a listener only while it is subscribed', async () => {
  const phases: unknown[] = [];
  const observed = (message: unknown): void => void phases.push((message as { phase: string }).phase);
  subscribe('rearguard:pool:phase', observed);
  const pool = createPool(
    inlineWorker((task: number) => task),
    { size: 1 },
  );
  await pool.close();
  expect(unsubscribe('rearguard:pool:phase', observed)).toBe(true);
  await createPool(
    inlineWorker((task: number) => task),
    { size: 1 },
  ).close();
  expect(phases).toEqual(['running', 'draining', 'stopped']);
});
