// Values on both sides of each threshold at which a codec takes another path.
import * as fc from 'fast-check';

/** `count` strings with `total` characters in all. */
export const lines = (count: number, total: number, fill = 'x'): string[] =>
  Array.from({ length: count }, (_, at) => String(at).padEnd(Math.floor((total + at) / count), fill));

export function dictionary(size: number): Record<string, unknown> {
  const awkward = ['__proto__', '7', 'constructor', '0', '-1', '4294967295', 'toString', ''];
  return Object.fromEntries(Array.from({ length: size }, (_, at) => [awkward[at] ?? `key ${at}`, at || { at }]));
}

export const bytes = (length: number) => Uint8Array.from({ length }, (_, at) => at % 251);

export const rows = (length: number) => Array.from({ length }, (_, id) => ({ id, name: `row ${id}` }));

function withHole<T>(array: T[]): T[] {
  delete array[1];
  return array;
}

const withCycle = (object: object, key: string): object => Object.assign(object, { [key]: object });

class Lines extends Array<string> {}
class Deadline extends Date {
  override getTime = () => 0;
}

type Make = () => unknown;

const sized = (name: string, sizes: number[], make: (size: number) => unknown): Record<string, Make> =>
  Object.fromEntries(sizes.map((size) => [name.replace('%i', String(size)), () => make(size)]));

const MAKERS: Record<string, Make> = {
  ...sized('%i long lines', [63, 64], (count) => lines(count, 20_000)),
  ...sized('64 lines of %i characters in all', [16_383, 16_384], (total) => lines(64, total)),
  ...sized('1000 lines of %i characters in all', [32_500, 32_501], (total) => lines(1_000, total)),
  ...sized('lines, one of %i characters', [16_383, 16_384], (size) => [...lines(64, 640), 'x'.repeat(size)]),
  'lines with lone surrogates': () => lines(64, 20_000, 'Ā\ud800'),
  'lines with a hole': () => withHole(lines(70, 20_000)),
  'lines with a named property': () => withCycle(lines(70, 20_000), 'columns'),
  'lines with a hole and a named property': () => Object.assign(withHole(lines(70, 20_000)), { header: 'id' }),
  'lines that end with a cycle': () => withCycle(lines(70, 20_000), '70'),
  'lines of a subclass': () => Lines.from(lines(70, 20_000)),
  'lines without a prototype': () => Object.setPrototypeOf(lines(70, 20_000), null),
  'bare dates': () => [0, -1, 8.64e15, Number.NaN].map((time) => new Date(time)),
  'decorated dates': () => [Object.assign(new Date(1), { zone: 'UTC' }), new Deadline(2)],
  'an object that only inherits from Date': () => Object.create(Date.prototype),
  ...sized('whole views of %i bytes', [0, 32, 16_382, 16_384], (size) => {
    const { buffer } = bytes(size);
    return [bytes(size), new Int16Array(buffer), new DataView(buffer), buffer];
  }),
  ...sized('partial views of %i bytes', [32, 16_384], (size) => {
    const whole = bytes(4 * size);
    return [bytes(8), whole.subarray(3, 3 + size), new DataView(whole.buffer, 8, size)];
  }),
  ...sized('two dictionaries of %i keys', [1_020, 1_021], (size) => [dictionary(size), dictionary(size)]),
  ...sized('a dictionary of %i keys with a cycle', [1_020, 1_021], (size) => withCycle(dictionary(size), '__proto__')),
  ...sized('%i numbers', [62, 63, 64], (length) => Array.from({ length }, (_, at) => at / 2)),
  ...sized('%i rows with a cycle', [2, 200], (length) => withCycle(rows(length), '1')),
  'a sparse array': () => Object.assign([], { 3: undefined, 100000: bytes(64).subarray(8, 16) }),
  'a Map with objects as keys': () => new Map(rows(100).map((row, at, all) => [row, all[at + 1]])),
};

export const BULK_VALUES = Object.entries(MAKERS);

const PLACES: ((value: unknown, root: unknown[]) => unknown)[] = [
  (value) => value,
  (value, root) => ({ value, root }),
  (value) => withHole([value, 0, value]),
  (value) => new Map([[value, new Set([value])]]),
];

/** Graphs that hold the value and another, each any number of times, with or without cycles and holes. */
export const graphsWith = (make: Make): fc.Arbitrary<unknown[]> =>
  fc
    .tuple(fc.constantFrom(...Object.values(MAKERS)), fc.array(fc.tuple(fc.nat(2), fc.constantFrom(...PLACES))))
    .map(([makeOther, places]) => {
      const root = [make(), makeOther(), {}];
      for (const [at, place] of places) root.push(place(root[at], root));
      return root;
    });
