import { expect, it } from 'vitest';
import { estimateBytes } from '../../../src/protocol/estimate-bytes.js';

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
