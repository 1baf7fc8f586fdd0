import { createRequire } from 'node:module';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { createPool, fromDemand, type Pool, type PoolOptions, type Scheduler, solveWith, withPayload } from 'rearguard';
import { fileJournal } from 'rearguard/journal';
import { inlineWorker } from 'rearguard/testing';
import { from, Subject, switchMap, take } from 'rxjs';
import { beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { folder, saving } from '../support/journaled.js';
import { all } from '../support/pools.js';
import { solveOn } from '../support/solve-on.js';

const warn = vi.hoisted(() => vi.fn<(code: string, message: string) => void>());
vi.mock('../../src/base/platform/node/warnings.js', () => ({
  warn,
  warnOnce: (code: string, message: () => string) => warn(code, message()),
}));
beforeEach(() => void warn.mockClear());

const codes = (): string[] => warn.mock.calls.map(([code]) => code);
const WARNED = ['REARGUARD_TASK_MODIFIED'];

/** Its worker is slower than any of the schedulers, and gets one task at a time, so tasks wait. */
function open(options?: PoolOptions): Pool<unknown, unknown> {
  const pool = createPool(
    inlineWorker((task: unknown) => nextTurn(task)),
    { size: 1, ...options },
  );
  onTestFinished(() => pool.close());
  return pool;
}

const runOn = (pool: Pool<unknown, unknown>) => (task: unknown) => pool.run(task);

/** Submits `count` tasks, which are these objects in rotation. */
function* reused<T>(objects: T[], change: (object: T, n: number) => unknown, count = 40): Generator<T> {
  for (let n = 0; n < count; n++) {
    const object = objects[n % objects.length] as T;
    change(object, n);
    yield object;
  }
}
const number = (row: { id: number }, id: number): number => (row.id = id);
const rows = (count?: number) => reused([{ id: 0 }], number, count);
function* views(buffers = 1, count = 40): Generator<Uint8Array> {
  const ring = Array.from({ length: buffers }, () => new Uint8Array(64));
  for (const bytes of reused(ring, (each, n) => each.fill(n), count)) yield bytes.subarray(0, 32);
}
function* shallowCopies(): Generator<{ row: object }> {
  for (const row of rows()) yield { row };
}
function* afterHeader<T>(tasks: Iterable<T>): Generator<unknown> {
  yield { columns: ['id'] };
  yield* tasks;
}
async function* later<T>(tasks: Iterable<T>): AsyncGenerator<T> {
  yield* tasks;
}
function* afterMany<T>(tasks: Iterable<T>): Generator<unknown> {
  for (let id = 0; id < 1000; id++) yield { id };
  yield* tasks;
}

it.each<[string, () => Scheduler<unknown>]>([
  ['a generator', rows],
  ['an async generator', () => later(rows())],
  ['an Observable', () => from(rows())],
  ['fromDemand', () => fromDemand((demand$) => demand$.pipe(take(1)).pipe(switchMap(() => rows())))],
  ['a Node stream', () => Readable.from(rows(), { highWaterMark: 1 })],
  ['a web stream', () => ReadableStream.from(rows())],
  ['a Buffer', () => reused([Buffer.alloc(65_536)], (bytes, n) => bytes.writeUInt32BE(n))],
  ['an ArrayBuffer', () => reused([new ArrayBuffer(999)], (buffer, n) => new Uint8Array(buffer).fill(n, 500))],
  ['a map', () => reused([new Map()], (map, n) => map.set('id', n))],
  ['a change deep inside', () => reused([{ rows: [{ id: 0 }] }], ({ rows }, id) => rows.fill({ id }))],
  ['views of one buffer', () => views()],
  ['views of buffers in rotation', () => views(3)],
  ['views that begin late', () => afterMany(views(1, 3000))],
  ['shallow copies', shallowCopies],
  ['a rotation that begins late', () => afterMany(reused([{ id: 0 }, { id: 0 }, { id: 0 }], number, 1000))],
])('warns once if a queued task is mutated: %s', async (_, make) => {
  await all(solveOn(open(), make()));
  expect(codes()).toEqual(WARNED);
  expect(warn.mock.calls[0]?.[1]).toContain('Submit a deep copy');
});

function* blocks(): Generator<{ at: number; bytes: Uint8Array }> {
  let at = 0;
  for (const bytes of views()) yield { at: at++, bytes };
}
function* withCache(): Generator<{ id: number; cache: number[] }> {
  for (const cache of reused<number[]>([[]], (list, n) => list.push(n))) yield { id: cache.length, cache };
}

describe.each<[string, (tasks: Iterable<unknown>) => Promise<unknown>]>([
  ['a job', (tasks) => all(solveOn(open(), tasks))],
  ['calls', (tasks) => Promise.all(Array.from(tasks, runOn(open())))],
])('the warning for %s', (_, solve) => {
  it.each<[string, () => Iterable<unknown>]>([
    ['a Buffer', () => reused([Buffer.alloc(65_536)], (bytes, n) => bytes.fill(n))],
    ['an ArrayBuffer', () => reused([new ArrayBuffer(8)], (buffer, n) => new Uint8Array(buffer).fill(n))],
    ['views of one buffer', views],
    ['a buffer in a record', blocks],
    ['an array', () => reused<object[]>([[]], (batch, id) => batch.splice(0, 1, { id }))],
    [
      'an array in a record',
      function* () {
        const rows: number[] = [];
        for (let id = 0; id < 50; id++) {
          rows.splice(0, 1, id);
          yield { id, rows };
        }
      },
    ],
  ])('sets the exit code if a task is refilled: %s', async (_, make) => {
    await solve(make());
    expect([process.exitCode, codes()]).toEqual([1, WARNED]);
    expect(warn.mock.calls[0]?.[1]).toMatch(/^Rearguard has set the exit code to 1/);
  });

  it('sets the exit code for a refill that follows another change', async () => {
    function* tasks(): Generator<unknown> {
      yield* withCache();
      yield* views();
    }
    await solve(tasks());
    expect(process.exitCode).toBe(1);
  });

  it.each<[string, () => Iterable<unknown>]>([
    ['a cache that records share', withCache],
    ['a cache that lists of arguments share', () => withCache().map(({ id, cache }) => [id, cache])],
    ['an object beside an unchanged buffer', () => withCache().map((task) => ({ ...task, bytes: Buffer.alloc(8) }))],
    [
      'an array whose gaps are filled',
      () => reused<unknown[]>([Array(30).fill(null)], (list, n) => list.fill(n, n, n + 1)),
    ],
    ['an array that only grows', () => reused<number[]>([[]], (list, n) => list.push(n))],
  ])('leaves the exit code if the change may be harmless: %s', async (_, make) => {
    await solve(make());
    expect([process.exitCode, codes()]).toEqual([undefined, WARNED]);
  });
});

it('a buffer may be transferred, or refilled after its result', async () => {
  const pool = open();
  const owned = Array.from({ length: 40 }, (_, n) => Uint8Array.of(n));
  await Promise.all(owned.map((bytes) => pool.run(bytes, { transferList: [bytes.buffer] })));
  for (const block of blocks()) await pool.run(block);
  expect([process.exitCode, codes()]).toEqual([undefined, []]);
});

// On a busy machine, each of so few tasks may be sent before the next is pulled. A pause makes them wait.
it.each([
  ['two tasks', () => rows(2)],
  ['two views behind an unchanged task', () => afterHeader(views(1, 2))],
  ['objects in rotation', () => reused([{ id: 0 }, { id: 0 }, { id: 0 }], number, 4)],
])('warns on the first resubmission: %s', async (_, make) => {
  const pool = open({ queueCapacity: 4 });
  pool.pause();
  warn.mockImplementationOnce(() => queueMicrotask(() => pool.resume()));
  await all(solveOn(pool, make()));
  expect(codes()).toEqual(WARNED);
});

it('warns in a stream with a journal', async () => {
  await all(
    solveOn(open(), (_from) => rows(), {
      journal: fileJournal(join(folder(), 'job.journal'), { replay: 'none' }),
    }).pipe(saving()),
  );
  expect(codes()).toEqual(WARNED);
});

it.each([views, shallowCopies])('warns for a task that is passed to run(): %o', async (make) => {
  const pool = open();
  await Promise.all(Array.from<unknown, unknown>(make(), (row) => pool.run(row)));
  expect(codes()).toEqual(WARNED);
});

it('warns for a record of primitives that is passed to run(), if the pool has a serializer', async () => {
  const serializer = { encode: JSON.stringify, decode: (text: unknown) => JSON.parse(text as string) };
  await using pool = createPool(
    inlineWorker((task: unknown) => nextTurn(task), { serializer }),
    { size: 1, serializer },
  );
  await Promise.all(Array.from(rows(), (row) => pool.run(row)));
  expect(codes()).toEqual(WARNED);
});

it.each<[string, () => Scheduler<unknown>]>([
  ['if the object is unchanged', () => reused([{ id: Number.NaN, list: [1] }], () => undefined, 1000)],
  ['for shared memory', () => reused([new Int32Array(new SharedArrayBuffer(4))], (cells, n) => cells.fill(n))],
])('there is no warning %s', async (_, make) => {
  await all(solveOn(open(), make()));
  expect(codes()).toEqual([]);
});

it('there is no warning in production', async () => {
  vi.stubEnv('NODE_ENV', 'production');
  onTestFinished(() => void vi.unstubAllEnvs());
  const pool = open();
  await all(solveOn(pool, rows()));
  await all(solveOn(pool, views()));
  await Promise.all(Array.from(shallowCopies(), (row) => pool.run(row)));
  expect([process.exitCode, codes()]).toEqual([undefined, []]);
});

it('there is no warning for a record of primitives that is passed to run(), because it is copied', async () => {
  const pool = open();
  await Promise.all(Array.from(rows(), (row) => pool.run(row)));
  expect(codes()).toEqual([]);
});

it('there is no warning if the earlier task was sent', async () => {
  const pool = open();
  const tasks$ = new Subject<unknown>();
  const tasks = rows();
  const results = solveOn(pool, tasks$).forEach(() => {
    const { done, value } = tasks.next();
    if (done) tasks$.complete();
    else tasks$.next(value);
  });
  tasks$.next(tasks.next().value);
  await results;
  for (const row of rows()) await pool.run(row);
  expect(codes()).toEqual([]);
});

it('there is no warning if the earlier task was cancelled, or skipped by a journal', async () => {
  const pool = open();
  const controller = new AbortController();
  const row = { id: 0 };
  const cancelled = pool.run(row, { signal: controller.signal });
  controller.abort();
  await expect(cancelled).rejects.toThrow();
  await pool.run(Object.assign(row, { id: 1 }));
  const journal = fileJournal(join(folder(), 'job.journal'), { id: (task) => JSON.stringify(task), replay: 'none' });
  const options = { journal };
  await all(solveOn(pool, [{ id: 0 }, { id: 1 }], options).pipe(saving()));
  expect(await all(solveOn(pool, later(rows(3)), options).pipe(saving()))).toEqual([{ id: 2 }]);
  expect(codes()).toEqual([]);
});

it('there is no warning if a part changes that is not sent', async () => {
  const messages$ = from(shallowCopies());
  await all(messages$.pipe(solveWith(withPayload(open(), () => 'body'))));
  expect(codes()).toEqual([]);
});

it('there is no warning if a task in Transfer() changes after it was sent', async () => {
  const tasks$ = new Subject<unknown>();
  const { Transfer } = createRequire(import.meta.url)('threads');
  const bytes = new Uint8Array(1);
  const results = solveOn(open(), tasks$).forEach(() => {
    tasks$.next(Transfer(bytes.fill(1).buffer));
    tasks$.complete();
  });
  tasks$.next(Transfer(bytes.buffer));
  await results;
  expect(codes()).toEqual([]);
});
