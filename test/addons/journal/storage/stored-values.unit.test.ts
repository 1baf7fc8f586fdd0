import { deepStrictEqual } from 'node:assert';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { createPool, type DeadLetter, TaskError, workerPool } from 'rearguard';
import { fileJournal, readJournal } from 'rearguard/journal';
import { inlineWorker, type Solve } from 'rearguard/testing';
import { firstValueFrom, lastValueFrom, toArray } from 'rxjs';
import { describe, expect, it } from 'vitest';
import { fromText, toText } from '../../../../src/addons/journal/storage/values.js';
import { folder, job, numbered, saving, sql } from '../../../support/journaled.js';
import { expectNothingLeftBehind } from '../../../support/leaks.js';
import { partsOf } from '../../../support/parts-of.js';
import { runs } from '../../../support/property-runs.js';
import { solveOn } from '../../../support/solve-on.js';

describe('stored values', () => {
  expectNothingLeftBehind();

  const counting = (size: number) => Uint8Array.from({ length: size }, (_, at) => at);
  const sharedBytes = (size: number) => new Uint8Array(new SharedArrayBuffer(size)).fill(7);

  const leaf = fc.oneof(
    fc.jsonValue({ maxDepth: 1 }),
    fc.anything({
      maxDepth: 2,
      key: fc.constantFrom('a', 'b', '__proto__', 'constructor', 'toJSON', '$packed', '\ud800'),
      withBigInt: true,
      withBoxedValues: true,
      withDate: true,
      withMap: true,
      withSet: true,
      withSparseArray: true,
      withTypedArray: true,
      stringUnit: 'binary',
    }),
    fc
      .constantFrom<() => unknown>(
        () => /(?<year>\d{4})/.exec('built in 1889'),
        () => Object.assign([1], { name: 'short' }),
        () => Object.assign(Array(2000).fill(1), { name: 'long' }),
        () => /a/gu,
        () => 'ä\ud800\n'.repeat(6000),
        () => Buffer.from('pooled'),
        () => new DataView(counting(40_000).buffer, 3, 20_000),
        () => counting(20_000).buffer,
        () => sharedBytes(20_000),
        () => sharedBytes(64).subarray(8, 16),
        () => new RangeError('outer', { cause: new TypeError('inner', { cause: new Map([[1, Buffer.from('x')]]) }) }),
        () => Array.from({ length: 200 }).reduce((inner) => [inner], 0),
        () => ({ $packed: [] }),
        () => {
          const { buffer } = counting(32);
          return [new Uint8Array(buffer, 3, 9), new Uint32Array(buffer, 8, 2)];
        },
      )
      .map((make) => make()),
  );
  /** Creates shared references and a cycle. */
  const value = fc.tuple(leaf, leaf, fc.nat(5)).map(([one, other, form]): unknown => {
    const ring: Record<string, unknown> = { one };
    ring.next = [ring, other];
    return [one, [one, other], { one, again: one }, [[one], [one]], new Map([[one, [one, other]]]), ring][form];
  });

  it('results, tasks, child tasks, dead letters and ids are restored unchanged', async () => {
    const home = folder();
    let count = 0;
    const id = fc.oneof(fc.string({ unit: 'binary' }), fc.constantFrom('\ud800', '"\\', '\0\n', '__proto__'));
    const property = fc.asyncProperty(value, value, id, async (given, made, name) => {
      type Job = readonly [kind: string, value: unknown];
      const path = join(home, `${count++}.journal`);
      const got: unknown[] = [];
      const worker = inlineWorker<Job, unknown>(([kind, held], { enqueue }) => {
        if (kind === 'child') got.push(held);
        if (kind === 'fails') throw Object.assign(new TypeError('no'), { held });
        if (kind === 'parent') enqueue(['child', made]);
        return kind === 'parent' ? made : kind;
      });
      const run = async () => {
        const letters: DeadLetter<Job>[] = [];
        const seen: unknown[] = [];
        const scheduler: Job[] = [
          ['parent', given],
          ['fails', given],
        ];
        await lastValueFrom(
          workerPool({
            worker,
            size: 1,
            scheduler,
            journal: fileJournal(path, { id: ([kind]) => name + kind, replay: 'results' }),
            processResult: (result, task) => seen.push(partsOf(result), partsOf(task)),
            deadLetters: { next: (letter) => letters.push(letter) },
          }),
        );
        const failed = letters.map(({ task, error }) => [partsOf(task), error.message, partsOf(error.cause)]);
        return { seen, failed };
      };
      const first = await run();
      expect([first.seen.length, first.failed.length]).toEqual([4, 1]);
      deepStrictEqual(await run(), first);
      expect(got).toHaveLength(1);
      const ids = [];
      for await (const record of readJournal(path)) ids.push(record.id);
      expect(new Set(ids)).toEqual(new Set([`${name}parent`, `${name}fails`, undefined]));
    });
    await fc.assert(property, runs(300));
  });

  it('the request that an error holds is not stored, because it has credentials', async () => {
    const path = join(folder(), 'requests.db');
    const worker = inlineWorker(() => {
      const config = { headers: { authorization: 'made-up-token' }, adapter: () => undefined };
      throw new Error('outer', { cause: Object.assign(new Error('refused'), { config, details: { status: 503 } }) });
    });
    const causeOfRun = async () => {
      const letters: DeadLetter<number>[] = [];
      const journal = fileJournal(path, { id: String, replay: 'results' });
      const deadLetters = { next: (letter: DeadLetter<number>) => letters.push(letter) };
      await lastValueFrom(
        workerPool({ worker, size: 1, scheduler: [1], journal, deadLetters }).pipe(saving(), toArray()),
      );
      const { config, details } = Object(letters[0]?.error.cause).cause;
      return { config, details };
    };
    expect((await causeOfRun()).config.headers).toEqual({ authorization: 'made-up-token' });
    expect(await causeOfRun()).toEqual({ config: '[not stored]', details: { status: 503 } });
  });

  it('an error is stored without its property that a journal cannot hold', async () => {
    const path = join(folder(), 'shared.db');
    const worker = inlineWorker(() => {
      throw Object.assign(new RangeError('refused'), { status: 503, memory: new SharedArrayBuffer(8) });
    });
    const journal = fileJournal(path, { id: String, replay: 'results' });
    const causes: unknown[] = [];
    const deadLetters = ({ error }: DeadLetter<number>) => causes.push(error.cause);
    for (const _ of [1, 2]) await workerPool({ worker, size: 1, scheduler: [1], journal, deadLetters }).forEach(String);
    expect(causes[1]).toBeInstanceOf(RangeError);
    expect(causes[1]).toMatchObject({ message: 'refused', status: 503, memory: '[not stored]' });
  });

  it('a pending child task runs with the value that its parent enqueued', async () => {
    const row = { name: 'twice' };
    const solve: Solve<unknown, unknown> = (task, { enqueue }) => (task === 0 ? void enqueue([row, row]) : task);
    const { run } = job({ scheduler: numbered(1), solve: solve as never });
    await run({ killAfter: 1 });
    expect((await run()).ran.map(partsOf)).toEqual([partsOf([row, row])]);
  });

  it('a view is stored without the rest of its buffer', async () => {
    const memory = Buffer.alloc(100_000, 'SECRET');
    const own = (from: number, to: number) => memory.subarray(from, to).fill(1);
    // The two that overlap share memory, which begins at a multiple of 8.
    const task = [own(6, 12), own(1007, 1020), own(1010, 1030)];
    const path = join(folder(), 'job.journal');
    const worker = inlineWorker((views: Buffer[]) => views.length);
    await lastValueFrom(
      workerPool({
        worker,
        size: 1,
        scheduler: [task],
        journal: fileJournal(path, { id: () => 'a', replay: 'none' }),
      }).pipe(saving()),
    );
    const text = String(sql(path, 'SELECT * FROM outcomes'));
    const [, stored = ''] = /"\$packed":\["(.+?)"/.exec(text) ?? [];
    expect(text.length).toBeLessThan(1000);
    expect(Buffer.from(stored, 'base64').includes(Buffer.alloc(23, 1))).toBe(true);
    expect(Buffer.from(stored, 'base64').toString('latin1')).not.toMatch(/[SECRT]/);
  });

  it('a value that was encoded in the current format can be read', () => {
    // If this fails, the encoding of values has changed, and the journal's format version must be increased.
    expect(
      fromText({
        $packed: [
          'DgAEBgJhdAYGY291bnRzBgVieXRlcwYEbGlzdAsEBQAAABACBgFhCAYBMQ0ABAAAAAAEAgAAAAwCYWIPAwMABQAAAAAAAACACg==',
          '/w9BAVIiAWEAJAAB',
        ],
      }),
    ).toStrictEqual({
      at: new Date(5),
      counts: new Map([['a', 1n]]),
      bytes: Buffer.from('ab'),
      list: [undefined, -0, /a/],
    });
  });

  describe('a value that cannot be stored fails only its own task', () => {
    const shared = { memory: new SharedArrayBuffer(8) };
    const refused = (root: string) =>
      `DataCloneError: ${root}.memory is a SharedArrayBuffer, which cannot be sent to a journal`;
    const cases: [string, Solve<unknown, unknown>, string, unknown[]][] = [
      ['a result', () => shared, refused('result'), []],
      ['a child task', (_, { enqueue }) => void [enqueue('fine'), enqueue(shared)], refused('child task'), []],
      [
        'one result of an infinite stream',
        function* () {
          yield 'first';
          for (;;) yield shared;
        },
        refused('result'),
        ['first'],
      ],
    ];

    describe.each([{}, { ordered: true }, { batchSize: 3 }])('%o', (options) => {
      it.each(cases)('%s', async (_, bad, message, before) => {
        const solve: Solve<unknown, unknown> = (task, context) => (task === 1 ? bad(task, context) : task);
        const { run, path } = job({ scheduler: numbered(3), solve: solve as never, retry: 2, ...options });
        const { results, letters, ran, error } = await run();
        expect([new Set(results), ran.sort(), error]).toEqual([new Set([0, ...before, 2]), [0, 1, 2], undefined]);
        expect(letters).toMatchObject([{ task: 1, error: { message: `task 1 failed: ${message}` } }]);
        expect(await readJournal(path).summary()).toMatchObject({ done: 2, failed: 1, pendingChildren: 0 });
        expect(await run()).toEqual({ results: [], ran: [], letters: [], error: undefined });
      });
    });

    it.each([
      ['can be cloned', shared],
      ['cannot be cloned', { call: () => 1 }],
    ])('a task that %s is described in its record, and counted as failed', async (_, task) => {
      const path = join(folder(), 'job.journal');
      const pool = createPool(
        inlineWorker((_: unknown) => 'done'),
        { size: 1 },
      );
      const failed: unknown[] = [];
      const results$ = solveOn(pool, (from) => [task, 'other'].slice(from), {
        journal: fileJournal(path, { replay: 'none' }),
        deadLetters: (letter) => failed.push(letter.task),
      });
      expect(await lastValueFrom(results$.pipe(saving(), toArray()))).toEqual(['done']);
      expect(await firstValueFrom(pool.status$)).toMatchObject({ done: 1, failed: 1 });
      expect(await lastValueFrom(results$.pipe(saving(), toArray()))).toEqual([]);
      expect(failed).toEqual([task]);
      const tasks = [];
      for await (const record of readJournal(path)) tasks.push(record.task);
      expect(tasks).toEqual([expect.stringMatching(/^{ (memory|call): /), 'other']);
      await pool.close();
    });

    it('without deadLetters it ends the run like any failure', async () => {
      const { run } = job({ scheduler: numbered(2), deadLetters: undefined, solve: (task) => (task ? shared : task) });
      const { error, results } = await run();
      expect(error).toBeInstanceOf(TaskError);
      expect(results).toEqual([0]);
    });
  });
});

describe('the text of a value', () => {
  const there = (value: unknown): unknown => fromText(JSON.parse(toText(value)));

  describe('JSON values are stored unchanged', () => {
    it.each([0, -1.5, 1e300, 'ä\n\u2028"', true, null, [], {}, [1, [2, { a: null }]], { $packed: 1, b: 2 }])(
      '%j',
      (value) => {
        expect(toText(value)).toBe(JSON.stringify(value));
        expect(there(value)).toEqual(value);
      },
    );
  });

  describe('values that JSON cannot represent also round-trip', () => {
    const cycle: { self?: unknown } = {};
    cycle.self = cycle;
    it.each<[string, unknown]>([
      ['undefined', undefined],
      ['undefined in an object', { a: undefined }],
      ['a sparse array', Object.assign(new Array(3), { 0: 1, 2: 3 })],
      ['-0', -0],
      ['NaN', [Number.NaN, Number.POSITIVE_INFINITY]],
      ['a date', { at: new Date(5) }],
      ['a map', new Map<unknown, unknown>([[{ a: 1 }, new Set([2])]])],
      ['a bigint', 10n ** 30n],
      ['bytes', new Uint8Array([1, 2, 3])],
      ['numbers', new Float64Array([1.5, Number.NaN])],
      ['an object that looks encoded', { $packed: ['AA=='] }],
      ['an object that looks serialized', { $serialized: [1] }],
      ['a cycle', cycle],
    ])('%s', (_, value) => {
      expect(toText(value)).toMatch(/^\{"\$packed":/);
      expect(there(value)).toStrictEqual(value);
    });

    it('an error, with its class and its cause', () => {
      const [restored] = there([new RangeError('no', { cause: new Error('why') })]) as [RangeError];
      expect(restored).toBeInstanceOf(RangeError);
      expect([restored.message, String(restored.cause)]).toEqual(['no', 'Error: why']);
    });

    it('an instance of a class, as a worker gets it', () => {
      expect(
        there(
          new (class Point {
            x = 1;
          })(),
        ),
      ).toEqual({ x: 1 });
    });
  });

  it.each<[string, unknown]>([
    ['a shared buffer', new SharedArrayBuffer(1)],
    ['a function', () => 1],
    ['a symbol', Symbol('s')],
  ])('%s is rejected', (_, value) => {
    expect(() => toText(value)).toThrow();
  });
});
