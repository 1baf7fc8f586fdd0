import { deepStrictEqual } from 'node:assert';
import { createSecretKey, X509Certificate } from 'node:crypto';
import { BlockList, SocketAddress } from 'node:net';
import { createHistogram } from 'node:perf_hooks';
import { rootCertificates } from 'node:tls';
import { getHeapStatistics, setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import * as fc from 'fast-check';
import { describe, expect, it, vi } from 'vitest';
import { compileRecord } from '../../../src/base/platform/node/runtime.js';
import { CloneWarning } from '../../../src/base/serialization/clone-checks.js';
import { pack, snapshot, unpack } from '../../../src/base/serialization/pack-values.js';
import { detach, toTransfer } from '../../../src/base/serialization/transfer.js';
import type { CloneRules } from '../../../src/base/serialization/value-format.js';
import { ReaderCache, ValueReader } from '../../../src/base/serialization/value-reader.js';
import { ValueWriter } from '../../../src/base/serialization/value-writer.js';
import { partsOf } from '../../support/parts-of.js';
import { runs } from '../../support/property-runs.js';

/** Sends values in one message, and leaves out those that are rejected. */
function together<V>(values: readonly V[], cache?: ReaderCache, writer = new ValueWriter({})): V[] {
  for (const value of values) {
    try {
      writer.write(value);
    } catch {
      // The other values must be unaffected.
    }
  }
  const reader = new ValueReader(detach(writer.take()), cache);
  const arrived: unknown[] = [];
  while (!reader.isAtEnd) arrived.push(reader.read());
  return arrived as V[];
}
const copy = <V>(value: V, rules: CloneRules = {}): V => snapshot('task', value, rules) as V;

setFlagsFromString('--expose-gc');
const collect = runInNewContext('gc') as () => void;

const anything = fc.anything({
  withBigInt: true,
  withBoxedValues: true,
  withDate: true,
  withMap: true,
  withNullPrototype: true,
  withSet: true,
  withSparseArray: true,
  withTypedArray: true,
  stringUnit: 'binary',
});
const text = fc.oneof(
  fc.string({ maxLength: 80, size: 'max' }),
  fc.string({ unit: 'binary', maxLength: 80, size: 'max' }),
);
/** Use few keys, so that consecutive records often have the same or similar keys. */
const record = fc.dictionary(
  fc.constantFrom('a', 'b', '1'),
  fc.oneof(fc.double(), text, fc.constantFrom(null, undefined, true, 1n, 'long'.repeat(5_000), {}, [])),
);

describe('values in one message', () => {
  it('arrive as if each was cloned alone, whichever of them are rejected', () => {
    const refused = fc.record({ a: record, fresh: anything, b: fc.constant(() => 1) });
    const values = fc.array(fc.oneof(anything, record, record, text, refused).map((value) => ({ value })));
    fc.assert(
      fc.property(values, (wrapped) => {
        const sent = wrapped.map(({ value }) => value);
        const clones = sent.flatMap((value) => (typeof Object(value).b === 'function' ? [] : [structuredClone(value)]));
        expect(together(sent)).toStrictEqual(clones);
      }),
      runs(1_000),
    );
  });

  it('preserve repeated strings, even after a value that was rejected or written twice', () => {
    // Many of these have the same slot.
    const word = fc.string({ unit: fc.constantFrom('a', 'b', 'Ā'), maxLength: 6 });
    const value = fc.record(
      { a: word, b: fc.oneof(word, fc.array(word), fc.constant(Symbol())) },
      { noNullPrototype: true },
    );
    const writer = new ValueWriter({});
    fc.assert(
      fc.property(fc.array(value, { maxLength: 60, size: 'max' }), (sent) => {
        expect(together(sent, undefined, writer)).toStrictEqual(sent.filter(({ b }) => typeof b !== 'symbol'));
      }),
      runs(500),
    );
  });

  it.each([
    ['lengthens a long array of records', 1, (at: number) => ({ at })],
    ['shortens a long array of records', -10, (at: number) => ({ at })],
    ['shortens a long array of numbers', -10, (at: number) => at + 0.5],
  ])('stay intact if a getter %s', (_what, change, element) => {
    const elements = (length: number): unknown[] => Array.from({ length }, (_, at) => element(at));
    const rows = elements(1_000);
    const get = () => {
      if (change > 0) rows.push(element(0));
      else rows.length += change;
      return element(0);
    };
    Object.defineProperty(rows, 0, { get });
    // The writer's memory is reused, so it may still hold an earlier message.
    const earlier = new Uint8Array(32_768).fill(0x41);
    const earlierNumber = new Float64Array(earlier.buffer)[0];
    const [before, arrived, after] = together(['before', rows, 'after'], undefined, new ValueWriter({}, earlier));
    expect([before, arrived?.slice(0, 900), after]).toEqual(['before', elements(900), 'after']);
    expect(arrived).not.toContain(earlierNumber);
  });

  it.each([8, 100_000])('share no object and no buffer of %i bytes', (size) => {
    const parts = { options: {}, buffer: new ArrayBuffer(size), pattern: /a/, error: new Error('a') };
    const [first, second] = together([parts, { ...parts }]);
    for (const key of Object.keys(parts) as (keyof typeof parts)[]) expect(first?.[key]).not.toBe(second?.[key]);
  });
});

describe('frequently used keys', () => {
  const often = <V>(value: V): V[] => new Array(120).fill(value);

  it.each([
    ['generated code', compileRecord],
    ['no generated code', () => undefined],
  ])('give the same objects with %s', (_how, compile) => {
    const awkward = ['__proto__', 'constructor', '', '0', '-1', '4294967295', '"', '\\', '\u2028', '\ud800', '*/}'];
    const fields = fc.array(fc.tuple(fc.oneof(fc.constantFrom(...awkward), text), anything), { maxLength: 5 });
    const cache = new ReaderCache(compile);
    fc.assert(
      fc.property(fields, fc.boolean(), (entries, hasCycle) => {
        const sent: Record<string, unknown> = Object.fromEntries(entries);
        together(often(Object.fromEntries([...entries, ['last']].map(([key]) => [key, 1]))), cache);
        sent.last = hasCycle ? [sent] : [];
        const [arrived] = together([sent], cache) as [typeof sent];
        deepStrictEqual(partsOf(arrived), partsOf(structuredClone(sent)));
        expect(Object.getPrototypeOf(arrived)).toBe(Object.prototype);
      }),
      { ...runs(300), examples: [[[['', new Date(Number.NaN)]], false]] },
    );
  });

  it('get no generated code if one is not a string or would set the prototype', () => {
    // In Deno, Object.prototype has no `__proto__`, but a literal still treats that key specially.
    for (const key of ['__proto__', ['a'], 1]) expect(compileRecord(['b', key as string])).toBeUndefined();
  });

  it('do not trigger setters that are later added to Object.prototype', () => {
    const cache = new ReaderCache(compileRecord);
    together([{ later: 1 }], cache);
    Object.defineProperty(Object.prototype, 'later', { set: () => undefined, configurable: true });
    try {
      expect(together([{ later: 2 }], cache).map(Object.entries)).toEqual([[['later', 2]]]);
    } finally {
      Reflect.deleteProperty(Object.prototype, 'later');
    }
  });

  it('have their code generated once, until many other keys evict it', () => {
    const compile = vi.fn(compileRecord);
    const cache = new ReaderCache(compile);
    for (const point of often({ x: 1, y: 2 })) new ValueReader(pack(point), cache).read();
    together(often({ x: 3, y: 4 }), cache);
    expect(compile.mock.calls).toEqual([[['x', 'y']]]);
    const others = Array.from({ length: 600 }, (_, at) => ({ [at]: at }));
    together(others, cache);
    together(often({ x: 5, y: 6 }), cache);
    expect(compile).toHaveBeenCalledTimes(2);
  });
});

describe.each([65, 785, 1_500])('rows of %i keys', (width) => {
  const row = (prefix = 'pixel'): Record<string, unknown> =>
    Object.fromEntries(Array.from({ length: width }, (_, at) => [`${prefix}${at}`, at]));
  const table = (length: number) => Array.from({ length }, () => row());

  it('share their keys in a message, but count 32 bytes for each in a hash table', () => {
    const [one, eleven] = [1, 11].map((length) => new ValueReader(pack(table(length)))) as [ValueReader, ValueReader];
    one.read();
    eleven.read();
    // A further row has a tag, the number of its shape, and five bytes for each integer.
    const rowBytes = 2 + 5 * width;
    expect(eleven.position - one.position).toBe(10 * rowBytes);
    expect(eleven.bytesRead - one.bytesRead).toBe(10 * (rowBytes + 32 * width));
  });

  /** Reads a message of 20 rows for each prefix. Returns what a key counts in the last row, beyond its serialized size. */
  function bytesPerKeyAfter(prefixes: string[]): number {
    const cache = new ReaderCache(compileRecord);
    const extraBytes = (prefix: string, length: number): number => {
      const reader = new ValueReader(pack(Array.from({ length }, () => row(prefix))), cache);
      reader.read();
      return reader.bytesRead - reader.position;
    };
    for (const prefix of prefixes) extraBytes(prefix, 20);
    const last = prefixes.at(-1) as string;
    return (extraBytes(last, 3) - extraBytes(last, 2)) / width;
  }

  it('count 8 bytes for each key once they have generated code, which those of over 1,020 keys never get', () => {
    expect(bytesPerKeyAfter(Array(10).fill('pixel'))).toBe(width > 1_020 ? 32 : 8);
  });

  it('keep counting 32 bytes for each key if their names differ for each task', () => {
    expect(bytesPerKeyAfter(Array.from({ length: 10 }, (_, task) => `task${task}_`))).toBe(32);
  });

  it('keep their keys after a value that cannot be cloned', () => {
    const rejected = [row(), () => {}];
    deepStrictEqual(together([rejected, { narrow: 1 }, row(), row()]), [{ narrow: 1 }, row(), row()]);
  });

  it('are not confused with other rows of the same width', () => {
    const reversed = Object.fromEntries(Object.entries(row()).reverse());
    const rows = [...table(120), row('other'), row(), reversed, row()];
    expect(JSON.stringify(together(rows, new ReaderCache(compileRecord)))).toBe(JSON.stringify(rows));
  });

  it('keep a key named __proto__, even in a cycle', () => {
    const [plain, cyclic] = [1, 2].map(() => ({ ...row(), ['__proto__']: { own: true }, self: {} }));
    Object.assign(cyclic as object, { self: cyclic });
    deepStrictEqual(together([plain, cyclic], new ReaderCache(compileRecord)), [plain, cyclic]);
  });
});

it('any graph keeps its shape, however deep', () => {
  const nodes = fc.array(fc.tuple(fc.constantFrom('record', 'array', 'map', 'set'), fc.nat()), {
    minLength: 1,
    maxLength: 400,
    size: 'max',
  });
  const make = { record: () => ({}), array: () => [], map: () => new Map(), set: () => new Set() };
  const link = (from: object, key: number, to: object) =>
    from instanceof Map ? from.set(key, to) : from instanceof Set ? from.add(to) : Object.assign(from, { [key]: to });
  /** Numbers the objects in the order in which they are found. */
  const shapeOf = (root: object) => {
    const found = new Map([[root, 0]]);
    const edges: unknown[] = [];
    for (const [node] of found) {
      for (const next of node instanceof Map || node instanceof Set ? node.values() : Object.values(node)) {
        if (!found.has(next)) found.set(next, found.size);
        edges.push([node.constructor.name, found.get(node), found.get(next)]);
      }
    }
    return edges;
  };
  fc.assert(
    fc.property(nodes, (plan) => {
      const graph: object[] = plan.map(([kind]) => make[kind]());
      for (const [at, [, other]] of plan.entries()) {
        link(graph[at] as object, 0, graph[(at + 1) % graph.length] as object);
        link(graph[at] as object, 1, graph[other % graph.length] as object);
      }
      expect(shapeOf(copy(graph[0] as object))).toEqual(shapeOf(graph[0] as object));
    }),
    runs(100),
  );
});

it('views of one buffer keep their bytes, and share memory where they did', () => {
  const spans = fc.array(fc.tuple(fc.constantFrom(Uint8Array, Float64Array, DataView), fc.nat(8), fc.nat(8)), {
    maxLength: 4,
  });
  const bytesOf = ({ buffer, byteOffset, byteLength }: ArrayBufferView) =>
    new Uint8Array(buffer, byteOffset, byteLength);
  fc.assert(
    fc.property(spans, fc.boolean(), (plan, hasBuffer) => {
      const { buffer } = Uint8Array.from({ length: 128 }, (_, at) => at);
      const views = plan.map(([View, from, length]) => new (View as typeof DataView)(buffer, 8 * from, length));
      const sent = { views, buffer: hasBuffer ? buffer : new ArrayBuffer(0) };
      const [arrived, expected] = [copy(sent), structuredClone(sent)].map(({ views, buffer }) => {
        const all = [...views.map(bytesOf), new Uint8Array(buffer)];
        for (const bytes of all) for (const at of bytes.keys()) bytes[at] = (bytes[at] as number) + 1;
        return [views.map((view) => view.constructor), all];
      });
      expect(arrived).toEqual(expected);
    }),
    runs(500),
  );
});

class Tagged {
  bytes = Uint8Array.of(1);
  get [Symbol.toStringTag](): string {
    return 'Decimal';
  }
}

class Point {
  x = 1;
}
const tagged = (object: object, value: string): object =>
  Object.defineProperty(Object.assign(object, { field: 1 }), Symbol.toStringTag, { value });

it.each([
  ['boundary numbers', [-0, Number.NaN, 2 ** 31, -(2 ** 31)]],
  ['non-ASCII strings', ['ÿ', 'Ā', '\ud800'].flatMap((each) => [1, 50, 20_000].map((count) => each.repeat(count)))],
  ['an array with named properties', /b/.exec('abc')],
  ['an array with as many named properties as holes', Object.assign(new Array(1), { name: 1 })],
  ['long arrays', [0.5, 1, -0, 'a', undefined].map((last) => [...Array(300).keys(), last])],
  [
    'long arrays with a named property or a hole',
    [{ name: 1 }, { 301: 1 }].map((more) => Object.assign([...Array(300).keys()], more)),
  ],
  ['keys that Object.prototype has', JSON.parse('[{"__proto__":{"a":1},"toString":1},{"__proto__":2,"toString":1}]')],
  ['a dictionary', Object.fromEntries(Array.from({ length: 300 }, (_, at) => [`key ${at}`, { [`inner ${at}`]: at }]))],
  [
    'objects of another realm',
    runInNewContext('({ map: new Map([[1, [2]]]), date: new Date(3), bytes: new Int8Array(2) })'),
  ],
  ['an instance with a tag', new Tagged()],
  ['instances with the tag of a built-in class', ['Date', 'Map', 'Error'].map((tag) => tagged(new Point(), tag))],
  ['built-in objects with a custom tag', [new Date(5), new Set([1]), /a/].map((each) => tagged(each, 'Own'))],
  ['an error with a cause', new TypeError('outer', { cause: { inner: new RangeError('inner') } })],
  ['a resizable buffer', Reflect.construct(ArrayBuffer, [4, { maxByteLength: 8 }])],
])('keeps %s', (_what, value) => deepStrictEqual(copy(value), structuredClone(value)));

it('overlapping views copy only the bytes that they cover', () => {
  const memory = new Uint8Array(2 ** 20);
  const views = copy([0, 8, 900_000, 900_008].map((from) => memory.subarray(from, from + 16)));
  expect(views.map(({ buffer }) => buffer.byteLength)).toEqual([24, 24, 24, 24]);
});

it('a Node histogram keeps its class, although it has a field', () => {
  expect(copy(createHistogram()).percentile).toBeTypeOf('function');
});

it.for([
  ['key', createSecretKey(Buffer.alloc(8)), 'export'],
  ['certificate', new X509Certificate(rootCertificates[0] as string), 'verify'],
  ['block list', new BlockList(), 'check'],
  ['address', new SocketAddress({ port: 80 }), 'family'],
] as const)('a Node %s keeps its class, although a field was added', ([, handle, member]) => {
  expect(copy({ handle: Object.assign(handle, { note: 'mine' }) }).handle).toHaveProperty(member);
});

it.for([new Map([[1, 2]]), new Set([1]), new Date(7), new RangeError('no')])(
  'the tag Object does not turn %o into a plain object',
  (value) => {
    const sent = Object.defineProperty(Object.assign(value, { note: 'mine' }), Symbol.toStringTag, { value: 'Object' });
    expect(copy(sent)).toStrictEqual(structuredClone(sent));
  },
);

it('an instance whose first field is called constructor keeps its cycle', () => {
  const sent = Object.assign(Object.create(Point.prototype), { constructor: 1 });
  sent.self = sent;
  const arrived = copy(sent);
  expect(arrived.self).toBe(arrived);
});

it('data loss is detected after a map of many dates', () => {
  const dates = new Map(Array.from({ length: 4_000 }, (_, at) => [at, new Date(at)]));
  const losses: string[] = [];
  copy([dates, { [Symbol()]: 1 }], { cloneWarning: new CloneWarning((loss) => losses.push(loss)) });
  expect(losses.join()).toContain('task[1] has only symbols as keys');
});

it('packing values in a loop does not retain their memory', () => {
  const used = (): number => {
    // The second collection waits until the first has freed the buffers.
    collect();
    collect();
    return process.memoryUsage().arrayBuffers;
  };
  const before = used();
  for (let count = 0; count < 1_000; count++) pack(new ArrayBuffer(10_000));
  expect(used() - before).toBeLessThan(5_000_000);
});

it('a Buffer stays a Buffer at any depth, without copying the Buffer pool', () => {
  const error = copy(
    new Error('a', { cause: new Map([[1, Object.assign(new Tagged(), { bytes: Buffer.from('hi') })]]) }),
  );
  const { bytes } = (error.cause as Map<number, { bytes: Buffer }>).get(1) ?? {};
  expect([bytes?.toString('base64'), bytes?.buffer.byteLength]).toEqual(['aGk=', 2]);
});

it.each([
  ['a key', createSecretKey(new Uint8Array(2)), 'a SecretKeyObject, which cannot be sent to another process'],
  ['shared memory', new SharedArrayBuffer(4), 'a SharedArrayBuffer, which cannot be sent to another process'],
  [
    'a view of shared memory',
    new Int8Array(new SharedArrayBuffer(4)),
    'an Int8Array, which cannot share its memory with another process',
  ],
])('%s cannot leave the process', (_what, part, why) => {
  expect(() => copy({ list: [part] }, { remote: 'another process' })).toThrow(`task.list[0] is ${why}`);
});

it('a long path is abbreviated in the middle', () => {
  const chain = Array.from({ length: 5_000 }).reduce((next) => ({ next }), { last: () => 1 });
  expect(() => copy(chain)).toThrow(`task${'.next'.repeat(6)}…${'.next'.repeat(5)}.last is a function`);
});

it('a truncated message cannot be read', () => {
  const writer = new ValueWriter({});
  writer.write({ text: 'abc', list: [1.5, new Uint8Array(3)] });
  const bytes = writer.take() as Uint8Array;
  for (let end = 0; end < bytes.length; end++) expect(() => unpack(bytes.subarray(0, end))).toThrow(RangeError);
});

describe('memory', () => {
  const MAX_BYTES = 4e6;

  /** Returns how much the memory grows during `work`. Garbage counts too, unless it has been collected by then. */
  function allocatedBy(work: () => void): number {
    const used = (): number => {
      const { used_heap_size, external_memory } = getHeapStatistics();
      return used_heap_size + external_memory;
    };
    const before = used();
    work();
    return used() - before;
  }

  const sparse = (length: number, fields: object): unknown[] =>
    Object.assign([], { length: 2 ** 32 - 1 }, { length }, fields);

  it.each([
    ['at its end', { 19999999: 'last' }],
    ['at its start', { 0: 'first' }],
    ['by name', { name: 'only' }],
    ['nowhere', {}],
  ])('an array of 20 million holes with an element %s stays small', (_, fields) => {
    let arrived: unknown[] = [];
    collect();
    const bytes = allocatedBy(() => {
      arrived = copy(sparse(20_000_000, fields));
    });
    expect([arrived.length, { ...arrived }]).toEqual([20_000_000, fields]);
    expect(bytes).toBeLessThan(MAX_BYTES);
  });

  it('a damaged message is read or rejected, without allocating more than its size justifies', () => {
    const holes = sparse(20_000_000, { 7: 1 });
    const parts = [holes, [1, 2], { length: 20_000_000 }, 5n, new Int16Array(2), new Map([[1, 2]]), new Set([1])];
    const value = fc.oneof(anything, fc.array(fc.constantFrom<unknown>(...parts), { minLength: 1, maxLength: 4 }));
    // An edit replaces some bytes with a tag, a large size, or a whole value of another type.
    const replacement = fc.oneof(
      fc.nat(20).map((tag) => [tag]),
      fc.constant([0xff, 0, 0, 0x80, 1]),
      fc.constantFrom(...parts).map((part) => [...(pack(part) as Uint8Array)]),
    );
    const edits = fc.array(fc.tuple(fc.nat(), fc.nat(5), replacement), { minLength: 1, maxLength: 3 });
    fc.assert(
      fc.property(value, edits, (value, edits) => {
        const packed = pack(value);
        fc.pre(packed instanceof Uint8Array);
        const bytes = [...packed];
        for (const [at, count, replacement] of edits) bytes.splice(at % (bytes.length + 1), count, ...replacement);
        const allocated = allocatedBy(() => {
          try {
            unpack(Uint8Array.from(bytes));
          } catch (error) {
            expect(error).toBeInstanceOf(Error);
          }
        });
        expect(allocated).toBeLessThan(MAX_BYTES);
      }),
      runs(5_000),
    );
  });
});

it('transfers buffers of 128 KiB or more, and objects that cannot be copied', () => {
  const [small, large] = [new ArrayBuffer(2 ** 17 - 1), new ArrayBuffer(2 ** 17)];
  const stream = new ReadableStream();
  expect(toTransfer([small, new SharedArrayBuffer(2 ** 20)])).toBeUndefined();
  expect(toTransfer([small, large, stream, large])).toEqual([large, stream]);
});
