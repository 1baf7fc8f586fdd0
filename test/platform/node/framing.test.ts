import { Buffer } from 'node:buffer';
import fc from 'fast-check';
import { expect, it, test } from 'vitest';
import { MessageReader, toBytes } from '../../../src/platform/node/process/framing.js';
import { runs } from '../../support/property-runs.js';

/** Sends messages as a byte stream in chunks of the given sizes. */
function arrive(messages: readonly unknown[], sizes: readonly number[] = [1e9]): unknown[] {
  const arrived: unknown[] = [];
  const reader = new MessageReader(
    (message) => arrived.push(message),
    (error) => arrived.push({ unreadable: error }),
  );
  const bytes = Buffer.concat(messages.map((message) => toBytes(message)));
  for (let at = 0, turn = 0; at < bytes.length; turn++) {
    const end = at + (sizes[turn % sizes.length] as number);
    reader.push(bytes.subarray(at, end));
    at = end;
  }
  return arrived;
}

const tasks = (...values: unknown[]): unknown => [7, values, 7, 0, 0];

const anything = fc.anything({
  withBigInt: true,
  withDate: true,
  withMap: true,
  withSet: true,
  withSparseArray: true,
  withTypedArray: true,
  withNullPrototype: true,
  withObjectString: true,
  withBoxedValues: true,
});

test('messages arrive as structured clones, regardless of chunk boundaries', () => {
  fc.assert(
    fc.property(
      fc.array(fc.oneof(fc.uint8Array(), fc.array(anything, { maxLength: 4 })), { minLength: 1, maxLength: 4 }),
      fc.array(fc.integer({ min: 1, max: 40 }), { minLength: 1, maxLength: 5 }),
      (frames, sizes) => {
        expect(arrive(frames, sizes)).toStrictEqual(structuredClone(frames));
      },
    ),
    runs(2000),
  );
});

it('a message that cannot be read is reported, and those after it arrive', () => {
  const bytes = toBytes(tasks(new Date(0)));
  bytes.fill(0, 8);
  const arrived: unknown[] = [];
  const reader = new MessageReader(
    (message) => arrived.push(message),
    () => arrived.push('unreadable'),
  );
  reader.push(Buffer.concat([bytes, toBytes(tasks(1))]));
  expect(arrived).toEqual(['unreadable', tasks(1)]);
});
