import { Serializer } from 'node:v8';
import fc from 'fast-check';
import { describe, expect, it, vi } from 'vitest';
import { decode, encode } from '../../../src/addons/nats/protocol/codec.js';

const copy = <V>(value: V): V => decode(encode(value)) as V;

function movedAway(): Uint8Array {
  const view = new Uint8Array(4);
  structuredClone(view, { transfer: [view.buffer] });
  return view;
}

describe('a value that travels to another machine', () => {
  it('arrives as its clone', () => {
    const all = {
      withBigInt: true,
      withDate: true,
      withMap: true,
      withSet: true,
      withTypedArray: true,
      withSparseArray: true,
      withBoxedValues: true,
    };
    fc.assert(fc.property(fc.anything(all), (value) => void expect(copy(value)).toEqual(structuredClone(value))));
  });

  it.each([16, 100_000])('has a buffer of its own for each view of %i bytes', (size) => {
    const { buffer } = Uint8Array.from({ length: 3 * size + 8 }, (_, n) => n);
    const sent = [
      Buffer.from(buffer, 8, size),
      new Float64Array(buffer, 8 + size, size / 8),
      new DataView(buffer, 8 + 2 * size),
    ];
    const views = copy(sent);
    expect(views).toStrictEqual(sent);
    expect(views.map((view) => view.buffer.byteLength)).toEqual([size, size, size]);
  });

  it('keeps cycles, and what it refers to twice', () => {
    const view = new Uint8Array(3);
    const list: unknown[] = [view, view];
    list.push(list);
    const arrived = copy(list);
    expect(arrived[0]).toBe(arrived[1]);
    expect(arrived[2]).toBe(arrived);
  });

  it.each([
    ['a function', () => 1],
    ['shared memory', new SharedArrayBuffer(4)],
    ['a view of shared memory', new Int32Array(new SharedArrayBuffer(4))],
    ['a buffer that was moved away', movedAway()],
    ['a Blob', new Blob(['a'])],
    ['compiled code', new (Reflect.get(globalThis, 'WebAssembly').Module)(Uint8Array.of(0, 97, 115, 109, 1, 0, 0, 0))],
  ])('is refused if it has %s', (_what, part) => {
    expect(() => encode([{ part }, 1])).toThrow(expect.objectContaining({ name: 'DataCloneError' }));
  });
});

describe.each<[string, (inner: unknown) => unknown]>([
  ['objects', (inner) => ({ inner })],
  ['arrays', (inner) => [inner]],
  ['sparse arrays', (inner) => Object.assign([], { 9: inner })],
  ['maps', (inner) => new Map([[1, inner]])],
  ['sets', (inner) => new Set([inner])],
  ['causes', (cause) => new Error('outer', { cause })],
])('nested %s', (_what, wrap) => {
  const nested = (depth: number): unknown => Array.from({ length: depth }).reduce(wrap, null);

  it('arrive at any depth', () => {
    expect(copy(nested(10_000))).toBeInstanceOf(Object);
  });
});

it('looks at what an array has, not at its gaps, and at shared objects only once', () => {
  const sparse = Object.assign([], { [2 ** 32 - 2]: 'last' });
  const shared = Array.from({ length: 100 }).reduce((inner) => [inner, inner], null);
  const arrived = copy({ sparse, shared });
  expect(Object.values(arrived.sparse)).toEqual(['last']);
});

it('reads what a newer V8 has written', ({ onTestFinished }) => {
  const header = vi.spyOn(Serializer.prototype, 'writeHeader').mockImplementation(function (this: Serializer) {
    this.writeRawBytes(Uint8Array.of(255, 16));
  });
  onTestFinished(() => header.mockRestore());
  expect(copy({ pattern: /a/ })).toEqual({ pattern: /a/ });
});
