import fc from 'fast-check';
import { expect, it } from 'vitest';
import { TaskHashes } from '../../../src/addons/nats/durable/fingerprint.js';
import { runs } from '../../support/property-runs.js';

const listOf = (...scheduler: unknown[]) => new TaskHashes({ scheduler, id: undefined }).list;

const chain = (length: number, end: unknown): unknown => {
  let next = end;
  for (let at = 0; at < length; at++) next = { next };
  return next;
};

const ring = (name: string): unknown => {
  const members: unknown[] = [name];
  members.push({ members }, { members });
  return members;
};

it('a copy of a task has its hash', () => {
  const kinds = { withBigInt: true, withBoxedValues: true, withDate: true, withMap: true, withSet: true };
  fc.assert(
    fc.property(fc.anything({ ...kinds, withTypedArray: true, withSparseArray: true }), (task) => {
      expect(listOf(structuredClone(task))).toBe(listOf(task));
    }),
    runs(500),
  );
});

it('the order of keys and members does not count, nor where bytes lie', () => {
  expect(listOf({ a: 1, b: new Set([1, 2]), c: Buffer.from('xabc').subarray(1) })).toBe(
    listOf({ c: new TextEncoder().encode('abc'), b: new Set([2, 1]), a: 1 }),
  );
});

it('tasks that differ in anything have different hashes', () => {
  const makers: ((n: number) => unknown)[] = [
    (n) => n,
    (n) => n + 0.5,
    (n) => n + 2 ** 40,
    (n) => `${n}`,
    (n) => BigInt(n),
    (n) => [true, null][n - 1],
    (n) => `${'x'.repeat(999)}${n}`,
    (n) => [n, 3 - n],
    (n) => ({ a: n, b: 3 - n }),
    (n) => ({ [n]: 0 }),
    (n) => new Date(1e12 + n),
    (n) => new Map([[n, 3 - n]]),
    (n) => new Set([n]),
    (n) => new Error(`${n}`),
    (n) => new RegExp(`${n}`),
    (n) => new Float64Array([n]),
    (n) => new Uint8Array([n]).buffer,
    (n) => new DataView(new Uint16Array([n]).buffer),
    (n) => ring(`${n}`),
    (n) => chain(100, n),
    (n) => ({ n, deep: chain(100_000, 0) }),
  ];
  const hashes = makers.flatMap((make) => [listOf(make(1)), listOf(make(2))]);
  expect(new Set(hashes).size).toBe(hashes.length);
});

class Day {
  readonly #name: string;
  constructor(name: string) {
    this.#name = name;
  }
  toJSON(): string {
    return this.#name;
  }
}

const hashWith = (encode: (value: unknown) => unknown, task: unknown) =>
  new TaskHashes({ scheduler: [task], id: undefined, serializer: { encode, decode: () => undefined } }).list;

it('what only the serializer can read counts too', () => {
  const hash = (task: unknown) => hashWith(JSON.stringify, task);
  for (const make of [(name: string) => new URL(`https://${name}`), (name: string) => [new Day(name)]]) {
    expect(hash(make('monday'))).not.toBe(hash(make('tuesday')));
    expect(hash({ a: 1, b: make('monday') })).toBe(hash({ b: make('monday'), a: 1 }));
  }
});

it('a serializer that never writes the same twice, or refuses a part, leaves the hash as it is', () => {
  let count = 0;
  const refuse = (): never => {
    throw new TypeError('no document');
  };
  const task = { day: new Day('monday') };
  for (const encode of [() => count++, refuse]) expect(hashWith(encode, task)).toBe(listOf(task));
});
