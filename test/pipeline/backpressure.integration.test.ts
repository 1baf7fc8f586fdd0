import { Readable } from 'node:stream';
import { createPool, mapAsync, type Pool, pullFrom, solveWith } from 'rearguard';
import { bufferCount, count, filter, lastValueFrom, map, take, tap } from 'rxjs';
import { afterEach, expect, test } from 'vitest';
import { expectNothingLeftBehind } from '../support/leaks.js';
import { counted } from '../support/pipes.js';
import { solveOn } from '../support/solve-on.js';

expectNothingLeftBehind();

const pools: Pool<Task, number>[] = [];
afterEach(() => Promise.all(pools.splice(0).map((pool) => pool.terminate())));

type Task = { way: 'numbers'; count?: number } | { way: 'one'; value: unknown };
const one = (value: unknown): Task => ({ way: 'one', value });

function opened() {
  const pool = createPool<Task, number>(new URL('../fixtures/streaming.worker.mjs', import.meta.url), {
    size: 2,
    queueCapacity: 64,
  });
  pools.push(pool);
  return pool;
}

test('an endless source is never far ahead of the end of a pipe with two pools', async () => {
  const source = counted(Number.POSITIVE_INFINITY);
  let written = 0;
  let mostAhead = 0;
  const pipe$ = pullFrom(source).pipe(
    map(one),
    solveWith(opened()),
    filter((n) => n >= 0),
    map(one),
    solveWith(opened()),
    bufferCount(10),
    mapAsync(() => new Promise(setImmediate), { concurrency: 4 }),
    tap(() => {
      written += 10;
      mostAhead = Math.max(mostAhead, source.pulled - written);
    }),
    take(200),
  );
  await lastValueFrom(pipe$);
  // Each pool has a queue, results and an inlet; the last stage has an inlet and four calls.
  expect(mostAhead).toBeLessThanOrEqual(2 * (66 + 66 + 16) + 10 * (16 + 4 + 1));
  expect(source.released).toBe(1);
});

test('a generator and its downstream stage share one pool', async () => {
  const pool = opened();
  const files = [400, 400].map((rows): Task => ({ way: 'numbers', count: rows }));
  expect(await lastValueFrom(solveOn(pool, files).pipe(map(one), solveWith(pool), count()))).toBe(800);
});

test('unread downloads do not block a call on the same pool', async () => {
  const pool = opened();
  const downloads = [1, 2].map(() => Readable.from(solveOn(pool, [{ way: 'numbers' }])));
  await Promise.all(downloads.map((each) => new Promise((resolve) => each.once('readable', resolve))));
  expect(await pool.run(one('pong'))).toBe('pong');
  for (const each of downloads) each.destroy();
  await pool.onIdle();
});
