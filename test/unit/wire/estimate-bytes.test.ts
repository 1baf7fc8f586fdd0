import { expect, it } from 'vitest';
import { estimateBytes } from '../../../src/base/serialization/estimate-bytes.js';

const MB = 1e6;
const bytes = new Uint8Array(MB);
const cycle: Record<string, unknown> = { bytes };
cycle.self = cycle;
const revoked = Proxy.revocable({}, {});
revoked.revoke();

it.each<[string, number, unknown]>([
  ['a text', 1, 'x'.repeat(MB)],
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
