import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import { createPool, fromThread } from 'rearguard';
import { exposeScheduler, exposeSolver } from 'rearguard/worker';
import { lastValueFrom, toArray } from 'rxjs';
import { describe, expect, it } from 'vitest';
import { expectNothingLeftBehind } from '../support/leaks.js';
import { fixture, typedFixture } from '../support/pools.js';
import { solveOn } from '../support/solve-on.js';

describe('the role of a worker', () => {
  describe.each([
    ['exposeSolver', exposeSolver],
    ['exposeScheduler', exposeScheduler],
  ])('%s', (name, expose: (given: () => number[]) => object) => {
    it.each([
      [undefined, 'undefined'],
      [null, 'null'],
      ['solve', 'string'],
      [{ solve: () => 1 }, 'object'],
    ])('rejects %s synchronously, and shows the received value', (given, words) => {
      expect(() => expose(given as never)).toThrow(
        new TypeError(`${name}: its first argument must be a function, not ${words}`),
      );
    });

    it('accepts a function, and does nothing outside a worker', () => {
      const given = (): number[] => [1];
      expect(Object.values(expose(given))).toContain(given);
    });
  });

  it.each([
    ['setUp', { setUp() {} }],
    ['onbroadcast', { setup() {}, onbroadcast() {} }],
    ['init', { init() {} }],
    ['(a function)', () => undefined],
  ])('exposeSolver rejects the hook %s', (name, hooks) => {
    expect(() => exposeSolver((task: number) => task, hooks as never)).toThrow(
      new TypeError(`unknown hook ${name}: did you mean { setup, teardown, onBroadcast, serializer }?`),
    );
  });
});

describe('imported solvers', () => {
  expectNothingLeftBehind();

  const IMPORTED = { solved: [8, 8, 2], isAsBefore: true };

  describe('in a thread that no pool has started', () => {
    it('importing worker files has no effect, even repeatedly', async () => {
      const messages: unknown[] = [];
      const thread = new Worker(fixture('imports/imports.mjs'));
      thread.on('message', (message) => messages.push(message));
      // The thread exits by itself because nothing keeps its port open.
      expect(await once(thread, 'exit')).toEqual([0]);
      expect(messages).toEqual([IMPORTED]);
    });

    it('importing worker files has no effect in a thread that a worker started, before or after its exposeSolver call', async () => {
      const pool = createPool(typedFixture<number, unknown>('imports/nested.worker.mjs'), { size: 1 });
      expect(await pool.run(1)).toEqual([IMPORTED, IMPORTED]);
      await pool.close();
    });
  });

  describe('a worker file that imports other files that call exposeSolver', () => {
    it.each([
      ['before its own call', 'imports/plus-one.worker.mjs', 41],
      ['before it awaits something, and then calls', 'imports/plus-one-later.worker.mjs', 41],
      ['after its own call, and during a task', 'imports/own-first.worker.mjs', 41],
      ['and makes no call itself', 'imports/loads-another.worker.mjs', 40],
    ])('%s: its own call takes precedence over the imported one', async (_, file, result) => {
      const pool = createPool(typedFixture<number, number>(file), { size: 1 });
      expect(await pool.run(20)).toBe(result);
      await pool.close();
    });

    it('behaves the same for a worker from a factory, and for a URL with a query', async () => {
      const url = new URL('?v=2', fixture('imports/plus-one-later.worker.mjs'));
      const pool = createPool<number, number>(() => new Worker(url), { size: 2 });
      expect(await Promise.all([1, 2].map((n) => pool.run(n)))).toEqual([3, 5]);
      await pool.close();
    });

    it('prefers the call of a worker from a factory that formats its own stacks, and keeps that format', async () => {
      await using pool = createPool(() => new Worker(fixture('imports/formats-stacks.worker.mjs')), { size: 1 });
      expect(await pool.run(20)).toBe('formatted: task 20');
    });

    it('behaves the same for a scheduler', async () => {
      const pool = createPool(typedFixture<number, number>('imports/plus-one.worker.mjs'), { size: 1 });
      const tasks = fromThread<number>(fixture('imports/half.worker.mjs'));
      expect(await lastValueFrom(solveOn(pool, tasks).pipe(toArray()))).toEqual([5, 9]);
      await pool.close();
    });
  });
});
