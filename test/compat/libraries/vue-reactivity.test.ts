// Pools that an application keeps in Vue's reactive state, which wraps objects in proxies at any depth.

import { reactive, ref } from '@vue/reactivity';
import { createPool, type Pool, pullFrom, solveWith, workerPool } from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import type { Observable } from 'rxjs';
import { describe, expect, it, onTestFinished } from 'vitest';
import { expectNothingLeftBehind } from '../../support/leaks.js';
import { all } from '../../support/pools.js';

interface Rectangle {
  readonly width: number;
  readonly height: number;
}

const worker = inlineWorker(({ width, height }: Rectangle) => width * height);
const rectangles = [1, 2, 3].map((width) => ({ width, height: 2 }));

function open(): Pool<Rectangle, number> {
  const pool = createPool(worker, { size: 1 });
  onTestFinished(() => pool.close());
  return pool;
}

describe.each<[string, <V>(value: V) => V]>([
  ['ref()', (value) => ref(value).value as never],
  ['reactive()', (value) => reactive({ nested: [value] }).nested[0] as never],
])('in %s', (_, stored) => {
  expectNothingLeftBehind();

  it('a pool runs calls', async () => {
    const pool = stored(open());
    expect(await Promise.all(rectangles.map((task) => pool.run(task)))).toEqual([2, 4, 6]);
  });

  it.each<[string, () => Observable<number>]>([
    ['a stage with a stored pool', () => pullFrom(rectangles).pipe(solveWith(stored(open())))],
    ['a pipeline', () => stored(pullFrom(rectangles).pipe(solveWith(worker, { size: 1 })))],
    ['a workerPool', () => stored(workerPool({ scheduler: rectangles, worker, size: 1 }))],
  ])('%s solves its tasks', async (_, results) => {
    expect(await all(results())).toEqual([2, 4, 6]);
  });

  it('a task that is itself a proxy fails as one', async () => {
    await expect(open().run(stored({ width: 1, height: 2 }))).rejects.toThrow('task is a Proxy');
  });
});
