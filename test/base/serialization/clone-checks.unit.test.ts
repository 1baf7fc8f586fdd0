import { randomUUID } from 'node:crypto';
import { join } from 'node:path';
import { createHistogram } from 'node:perf_hooks';
import { setImmediate as nextTurn } from 'node:timers/promises';
import vm from 'node:vm';
import * as fc from 'fast-check';
import { mapAsync, pullFrom, withPayload, workerPool } from 'rearguard';
import { fileJournal } from 'rearguard/journal';
import { inlineWorker } from 'rearguard/testing';
import { count, firstValueFrom, lastValueFrom, ReplaySubject, Subject } from 'rxjs';
import { describe, expect, it } from 'vitest';
import { CloneWarning, findCloneLoss } from '../../../src/base/serialization/clone-checks.js';
import { estimateBytes, estimateTaskBytes } from '../../../src/base/serialization/estimate-bytes.js';
import { snapshot } from '../../../src/base/serialization/pack-values.js';
import { plainBytes } from '../../../src/base/serialization/plain-values.js';
import { folder, saving } from '../../support/journaled.js';

describe('what a clone loses', () => {
  class Hidden {
    readonly #value = 1;
    get value(): number {
      return this.#value;
    }
  }
  class Point {
    x = 1;
    y = 2;
    length(): number {
      return Math.hypot(this.x, this.y);
    }
  }
  class Limited extends Map<number, number> {
    limit = 5;
  }
  class HttpError extends Error {
    override name = 'HttpError';
  }

  const isRefused = (value: unknown): boolean => {
    const error = failing(value);
    return error !== undefined;
  };

  /** Checks and clones a value as the sender does, and returns the error or warning. */
  function failing(value: unknown): Error | undefined {
    const cloneWarning = new CloneWarning((loss) => {
      throw new Error(loss);
    });
    try {
      snapshot('task', value, { cloneWarning });
      return undefined;
    } catch (thrown) {
      return thrown as Error;
    }
  }

  describe('values rejected by the check or by the clone, depending on the runtime', () => {
    it.each<[string, unknown]>([
      ['URL', new URL('http://a.test/')],
      ['URLSearchParams', new URLSearchParams('a=1')],
      ['Headers', new Headers({ a: '1' })],
      ['Request', new Request('http://a.test/')],
      ['Response', new Response('x')],
      ['FormData', new FormData()],
      ['AbortSignal', new AbortController().signal],
      ['AbortController', new AbortController()],
      ['Event', new Event('x')],
      ['TextDecoder', new TextDecoder()],
      ['Promise', Promise.resolve(1)],
      ['WeakMap', new WeakMap()],
      ['DateTimeFormat', new Intl.DateTimeFormat()],
      ['Hidden', new Hidden()],
      ['an object with inherited data', Object.create({ inherited: 1 })],
      ['an object that has only symbols as keys', { [Symbol('key')]: 1 }],
      ['a proxy', new Proxy({ a: 1 }, {})],
      ['a map with a property', new Limited([[1, 2]])],
      ['a date with a property', Object.assign(new Date(5), { zone: 'UTC' })],
      ['AggregateError', new AggregateError([new Error('one')], 'many')],
      ['an error with a custom name', new HttpError('404')],
      ['an error with a code', Object.assign(new Error('gone'), { code: 'ENOENT' })],
      ['a cause that loses data', new Error('outer', { cause: new AggregateError([], 'inner') })],
      ['a function', () => 1],
      ['a symbol', Symbol('s')],
    ])('%s', (_, value) => {
      expect(failing({ deep: [0, { it: value }] })?.message).toMatch(/^task\.deep\[1\]\.it[. ]/);
    });
  });

  describe('an instance with a public field', () => {
    class Measure extends Hidden {
      type = 4;
    }
    class Flags {
      type = 4;
      *[Symbol.iterator]() {}
    }

    it.each([
      ['Measure that arrives without its "value"', new Measure()],
      ['Flags that arrives without its "Symbol(Symbol.iterator)"', new Flags()],
    ])('is reported as a %s', (text, value) => {
      expect(failing([{ type: 4 }, value])?.message).toBe(`task[1] is a ${text}`);
    });
  });

  describe.each<[string, new () => object]>([
    ['Array', Array],
    ['Array of another realm', vm.runInNewContext('Array')],
    ['Float32Array', Float32Array],
    ['Map', Map],
    ['Set', Set],
    ['Date', Date],
    ['Error', Error],
  ])('a subclass of %s', (_, Base) => {
    class WithMethod extends Base {
      scale(): void {}
    }
    class Vector extends WithMethod {
      get x(): number {
        return 1;
      }
    }

    it('is reported only if it adds a getter', () => {
      expect(failing({ at: new Vector() })?.message).toBe('task.at is a Vector that arrives without its "x"');
      expect(findCloneLoss([new Base(), new WithMethod(), Buffer.of(1)])).toBeUndefined();
      // A plain value is posted without a check.
      expect(plainBytes({ at: new Vector() })).toBeUndefined();
    });
  });

  describe('accepted values', () => {
    it.each<[string, unknown]>([
      ['an instance with public fields', new Point()],
      ['a field in place of a getter', Object.defineProperty(new Hidden(), 'value', { value: 1, enumerable: true })],
      ['a histogram', createHistogram()],
      ['an empty object', {}],
      ['an empty object without a prototype', Object.create(null)],
      ['an empty object of another realm', vm.runInNewContext('({ a: {} })')],
      ['a map', new Map([[{ a: 1 }, new Set([1])]])],
      ['a date', new Date(0)],
      ['a regular expression', /a/g],
      ['bytes', new Uint8Array(3)],
      ['a Buffer', Buffer.from('abc')],
      ['a buffer', new ArrayBuffer(8)],
      ['shared memory', new SharedArrayBuffer(8)],
      ['boxed', [Object(1), Object('ab'), Object(true), Object(1n)]],
      ['a blob', new Blob(['x'])],
      ['an error', new TypeError('m', { cause: new Error('c') })],
      ['a sparse array', Object.assign([1], { 2: 3 })],
      ['an array with a property', Object.assign([1], { index: 0 })],
      ['symbol keys alongside string keys', { a: 1, [Symbol('b')]: 2 }],
    ])('%s', (_, value) => {
      expect(findCloneLoss({ value })).toBeUndefined();
      expect(isRefused({ value })).toBe(false);
    });
  });

  describe('paths', () => {
    const lost = new Headers();
    it.each<[string, unknown]>([
      ['task', lost],
      ['task.a', { a: lost }],
      ['task["a-b"][3].url', { 'a-b': [0, 1, 2, { url: lost }] }],
      ['task.get("k").x', new Map([['k', { x: lost }]])],
      [
        'task.keys()[1]',
        new Map<unknown, number>([
          [0, 0],
          [lost, 1],
        ]),
      ],
      ['task.values()[1]', new Set([0, lost])],
      ['task.cause', new Error('m', { cause: lost })],
    ])('%s', (path, value) => {
      expect(failing(value)?.message.startsWith(`${path} is a Headers`)).toBe(true);
    });

    it.each<[string, unknown]>([
      ['task.list[1].f is a function', { list: [0, { f: () => 1 }] }],
      ['task.get("p") is a Promise', new Map([['p', Promise.resolve()]])],
      ['task.s is a symbol', { s: Symbol('x') }],
    ])('of values that structured clone rejects: %s', (message, value) => {
      const error = failing(value);
      expect(error?.message).toBe(`${message}, which cannot be cloned`);
    });

    it('of a detached buffer', () => {
      const bytes = new Uint8Array(4);
      structuredClone(bytes.buffer, { transfer: [bytes.buffer] });
      expect(failing({ bytes })?.message).toContain('task.bytes');
    });
  });

  describe('the traversal', () => {
    it('terminates on circular references', () => {
      const loop: Record<string, unknown> = { a: [] };
      loop.self = loop;
      (loop.a as unknown[]).push(loop);
      expect(findCloneLoss(loop)).toBeUndefined();
      loop.z = new Headers();
      expect(findCloneLoss(loop)).toBeDefined();
    });

    it('calls no getter', () => {
      let calls = 0;
      const value = {
        get it() {
          calls++;
          return new Headers();
        },
      };
      expect(findCloneLoss({ value })).toBeUndefined();
      expect(calls).toBe(0);
    });

    it('does not iterate over a long array of primitives', () => {
      let reads = 0;
      const count = (target: object, key: PropertyKey, self: unknown): unknown => {
        reads++;
        return Reflect.get(target, key, self);
      };
      expect(findCloneLoss(new Proxy(Array.from({ length: 100_000 }, Math.random), { get: count }))).toBeUndefined();
      expect(reads).toBeLessThan(10);
    });

    it('inspects at most 10,000 values', () => {
      const rows = Array.from({ length: 20_000 }, () => ({}));
      expect(findCloneLoss(rows.with(9_000, new Headers()))?.steps).toEqual(['[9000]']);
      expect(findCloneLoss(rows.with(11_000, new Headers()))).toBeUndefined();
    });

    it('skips transferred objects', () => {
      const stream = new ReadableStream();
      expect(findCloneLoss({ stream }, [stream])).toBeUndefined();
    });
  });

  it('values that consist of cloneable types are never rejected, and arrive unchanged', () => {
    const known = fc.anything({
      withBigInt: true,
      withDate: true,
      withMap: true,
      withSet: true,
      withTypedArray: true,
      withSparseArray: true,
      withBoxedValues: true,
      withObjectString: true,
    });
    fc.assert(
      fc.property(known, (value) => {
        expect(findCloneLoss(value)).toBeUndefined();
        expect(structuredClone(value)).toEqual(value);
      }),
    );
  });
});

describe('the estimated size of a value', () => {
  const MB = 1e6;
  const bytes = new Uint8Array(MB);
  const cycle: Record<string, unknown> = { bytes };
  cycle.self = cycle;
  const revoked = Proxy.revocable({}, {});
  revoked.revoke();

  it.each<[string, number, unknown]>([
    ['a string', 1, 'x'.repeat(MB)],
    ['a buffer deep in a record', 1, { id: 1, image: { planes: [bytes.buffer] } }],
    ['a list of numbers', 0.8, new Array(100_000).fill(0.5)],
    ['a map', 2, new Map([1, 2].map((key) => [key, new Uint8Array(MB)]))],
    ['the end of a tuple', 1, [1, 2, 3, 4, bytes]],
    ['the end of a set', 1, new Set([1, bytes])],
    ['half of a buffer', 0.5, bytes.subarray(MB / 2)],
    ['a small Buffer', 0, Buffer.from('abc')],
    ['a cycle', 1, cycle],
    ['shared memory', 0, new Uint8Array(new SharedArrayBuffer(MB))],
    ['a getter, which is not called,', 0, Object.defineProperty({}, 'x', { enumerable: true, get: () => bytes })],
    ['a value that cannot be read', 0, { proxy: revoked.proxy }],
  ])('%s counts as %d MB', (_what, megabytes, value) => {
    expect(estimateBytes(value) / MB).toBeCloseTo(megabytes, 2);
  });

  const words = (length: number) =>
    Array.from({ length }, (_, n) => ({ text: 'word', box: { x: n }, font: { size: 9 } }));
  const large = new Uint8Array(100 * MB);

  it.each<[string, unknown]>([
    ['after a list of records', { words: words(25), large }],
    ['deep between long lists', { before: words(20_000), page: { image: { planes: [large] } }, after: words(20_000) }],
    ['in the middle of a list', [...words(5001), large, ...words(3000)]],
    ['in one record of a list', [...words(101), { large }, ...words(50)]],
    ['in the last record of a long list', [...words(50_000), { large }]],
    ['after many fields', { ...words(5000), large, last: 1 }],
    ['at the end of a map', new Map([...words(1000), large].entries())],
  ])('finds a large buffer %s', (_where, value) => {
    expect(estimateBytes(value) / large.length).toBeCloseTo(1, 1);
  });

  describe('of a table', () => {
    const row = (width: number): Record<string, unknown> =>
      Object.fromEntries(Array.from({ length: width }, (_, at) => [`field${at}`, at]));
    const rows = (length: number, width: number) => Array.from({ length }, () => row(width));

    function measure(table: object[]): { bytes: number; fieldsRead: number } {
      const read = new Set<string>();
      const watched = table.map(
        (each, index) =>
          new Proxy(each, {
            getOwnPropertyDescriptor(target, key) {
              read.add(`${index} ${String(key)}`);
              return Reflect.getOwnPropertyDescriptor(target, key);
            },
          }),
      );
      return { bytes: estimateTaskBytes(watched), fieldsRead: read.size };
    }

    it.each<[string, object[]]>([
      ['no header', []],
      ['a header', [{ title: 'survey' }]],
      ['a list of names', [['field0', 'field1']]],
    ])('reads about 4,096 fields of wide rows after %s', (_, header) => {
      const { bytes, fieldsRead } = measure([...header, ...rows(300, 200)]);
      expect(fieldsRead).toBeLessThan(4_500);
      expect(bytes / (300 * estimateBytes(row(200)))).toBeCloseTo(1, 1);
    });

    it.each<[string, (index: number) => object]>([
      ['a buffer that all rows share', () => ({ image: bytes })],
      ['two buffers', (index) => (index === 0 || index === 7 ? { image: new Uint8Array(MB) } : {})],
    ])('does not make wide tables with %s exceed overflow.bytes', async (_, fieldsAt) => {
      const table = [{ title: 'survey' }, ...rows(200, 150).map((each, index) => ({ ...each, ...fieldsAt(index) }))];
      const pushed$ = new Subject<object>();
      const tables$ = pullFrom(pushed$, { overflow: { bytes: 32 * MB } });
      const received = lastValueFrom(
        tables$.pipe(
          mapAsync(async () => 1),
          count(),
        ),
      );
      for (let sent = 0; sent < 10; sent++) pushed$.next(table);
      pushed$.complete();
      expect(await received).toBe(10);
    });

    it.each(['without', 'with'])(
      'fits pushed wide tables with one image in overflow.bytes, %s a journal',
      async (mode) => {
        const table = rows(200, 72).with(1, { ...row(72), image: new Uint8Array(MB) });
        const release$ = new ReplaySubject<number>();
        const messages$ = new Subject<{ table: object[] }>();
        const solved = lastValueFrom(
          workerPool({
            scheduler: pullFrom(messages$, { overflow: { strategy: 'drop-newest', bytes: 32 * MB } }),
            worker: withPayload(
              inlineWorker((_: object[]) => firstValueFrom(release$)),
              (message: { table: object[] }) => message.table,
            ),
            onOutcome: String,
            journal:
              mode === 'with'
                ? fileJournal(join(folder(), 'job.journal'), { id: () => randomUUID(), duplicateIds: 'redelivered' })
                : undefined,
            size: 2,
          }).pipe(saving(), count()),
        );
        for (let sent = 0; sent < 20; sent++) {
          messages$.next({ table: structuredClone(table) });
          await nextTurn();
        }
        messages$.complete();
        release$.next(1);
        expect(await solved).toBe(20);
      },
    );

    it('finds an image in any narrow row after a wide first one', () => {
      for (let at = 0; at < 200; at++) {
        const table = [row(1_000), ...rows(200, 3).with(at, { large })];
        expect(estimateTaskBytes(table) / large.length).toBeCloseTo(1, 1);
      }
    });
  });
});
