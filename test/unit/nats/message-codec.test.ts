import { deepStrictEqual } from 'node:assert';
import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { piecesOf } from '../../../src/nats/protocol/byte-parts.js';
import type { ValuesMessage } from '../../../src/nats/protocol/flatten-message.js';
import { MessageCodec } from '../../../src/nats/protocol/message-codec.js';
import { isSmallRow } from '../../../src/nats/protocol/small-message-codec.js';
import type { OutcomesFrame, TasksFrame } from '../../../src/wire/worker-frames.js';

// `Required` makes the compiler point here when a frame gets a field that its row lacks.
const tasks: Required<Omit<TasksFrame, 'table' | 'copies' | 'batch'>> = {
  type: 'tasks',
  first: 2 ** 40,
  values: ['a', 'b'],
  ids: [3, 5],
  attempts: [1, 2],
  timed: true,
  credit: 7,
  skips: [0, 4],
  carried: [{ trace: 'x' }, undefined],
  solver: 'hash',
};
const outcomes: Required<Omit<OutcomesFrame, 'table'>> = {
  type: 'outcomes',
  leases: 9,
  values: [undefined, 1],
  failed: [1],
  ended: [0],
  children: [[0, ['child']]],
  ranMs: 0.75,
  times: [0.25, 0.5],
  memory: { heapMb: 3.5 },
  idle: false,
  isFailedWindow: true,
};
const batch = {
  type: 'batch',
  slot: 4,
  frame: tasks,
  timeouts: { shortest: 5, each: [5, Number.POSITIVE_INFINITY] },
  alone: 'host',
  hasKeys: false,
  names: [3, 'c.1'],
  isOnce: false,
  keepsWorker: false,
} satisfies Required<ValuesMessage>;
const answer: Required<ValuesMessage> = {
  type: 'frame',
  slot: 4,
  frame: outcomes,
  about: { names: 3, count: 2, attempts: undefined },
  heldMs: 1.5,
};

const codec = new MessageCodec();
const write = (...values: unknown[]) => codec.write({ ...batch, frame: { ...tasks, values } });
const copy = (...values: unknown[]): unknown[] => (codec.read(write(...values)) as ValuesMessage).frame.values;

describe('a message with a few small values', () => {
  it.each([answer, batch, { ...batch, hasKeys: true }, { ...batch, isOnce: true }, { ...batch, keepsWorker: true }])(
    'travels as a row with all its fields (%#)',
    (message) => {
      const parts = codec.write(message);
      expect(isSmallRow(parts)).toBe(true);
      expect(codec.read(parts)).toEqual(message);
      expect(codec.read(piecesOf(parts, 7).flat())).toEqual(message);
    },
  );

  it('arrives as its clone, in either form', () => {
    const forms = new Set<boolean>();
    const plain = fc.anything({ withUnicodeString: true });
    const any = fc.anything({ withBigInt: true, withDate: true, withMap: true, withNullPrototype: true });
    const arrives = fc.property(fc.array(fc.oneof(plain, plain, any), { maxLength: 3 }), (values) => {
      forms.add(isSmallRow(write(...values)));
      expect(copy(...values)).toEqual(structuredClone(values));
    });
    fc.assert(arrives, { numRuns: 2_000 });
    expect(forms.size).toBe(2);
  });

  it.each([
    ['numbers at the edges', [-0, Number.NaN, 2 ** 31, -(2 ** 31)]],
    ['texts beyond ASCII', ['ÿ', 'Ā', '\ud800']],
    ['texts with the same hash', ['Aa', 'BB', 'Aa']],
    ['an array with names', /b/.exec('abc')],
    ['an array with as many names as gaps', Object.assign(new Array(1), { name: 1 })],
    ['a field named __proto__', JSON.parse('{"__proto__":{"a":1}}')],
  ])('keeps %s', (_what, value) => deepStrictEqual(copy(value), structuredClone([value])));

  it('is whole at every size around the limit of a row', () => {
    for (let length = 850; length < 1_050; length++) {
      const values = ['x'.repeat(length), 0.5, { key: [] }];
      expect(copy(...values)).toEqual(values);
    }
  });

  it('keeps an object that two values share', () => {
    const shared = {};
    const [first, second] = copy(shared, shared);
    expect(first).toBe(second);
  });

  it.each([
    ['a function', () => 1],
    ['a symbol', Symbol('a')],
    ['a proxy', new Proxy({}, {})],
    ['an iterator', [].values()],
    ['an arguments object', new Function('return arguments')(1)],
  ])('is refused if it has %s', (_what, part) => {
    expect(() => write({ part })).toThrow(expect.objectContaining({ name: 'DataCloneError' }));
  });

  it('cannot be read if its end is missing', () => {
    const bytes = write({ text: 'abc' })[0] as Uint8Array;
    for (let end = 1; end < bytes.length; end++) expect(() => codec.read([bytes.subarray(0, end)])).toThrow(RangeError);
  });
});
