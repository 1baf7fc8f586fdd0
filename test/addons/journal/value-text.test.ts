import { describe, expect, it } from 'vitest';
import { fromText, toText } from '../../../src/addons/journal/values.js';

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
