import { Buffer } from 'node:buffer';
import fc from 'fast-check';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { MessageReader, toBytes } from '../../../src/platform/node/process/frame-bytes.js';
import { MessageFile } from '../../../src/platform/node/process/message-file.js';
import { openUnnamedFile } from '../../../src/platform/node/process/open-unnamed-file.js';
import { runs } from '../../support/property-runs.js';

const KB = 1024;
const MB = KB * KB;

let pool: MessageFile;
let worker: MessageFile;
beforeEach(() => {
  const fd = openUnnamedFile(0);
  pool = new MessageFile(fd, 'pool');
  worker = new MessageFile(fd, 'worker');
});
afterEach(() => pool.close());

const ends = () => [
  { writer: pool, reader: worker, unread: [] as { place: Buffer; message: Buffer }[] },
  { writer: worker, reader: pool, unread: [] as { place: Buffer; message: Buffer }[] },
];

test('each message is read as it was written, however far the readers are behind', () => {
  let mark = 0;
  let refused = 0;
  const steps = fc.record({ end: fc.nat(1), writes: fc.boolean(), bytes: fc.integer({ min: 16 * KB, max: 5 * MB }) });
  fc.assert(
    fc.property(fc.array(steps, { maxLength: 20 }), (sequence) => {
      const both = ends();
      const readOne = ({ reader, unread }: (typeof both)[number]): void => {
        const next = unread.shift();
        if (next) expect(reader.read(next.place).equals(next.message)).toBe(true);
      };
      for (const { end, writes, bytes } of sequence) {
        const side = both[end] as (typeof both)[number];
        if (!writes) {
          readOne(side);
          continue;
        }
        const message = Buffer.alloc(bytes, ++mark % 251);
        const place = side.writer.write(message);
        if (place) side.unread.push({ place, message });
        else refused++;
      }
      for (const side of both) while (side.unread.length > 0) readOne(side);
    }),
    // Random sequences seldom fill the file.
    { ...runs(40), examples: [[Array(3).fill({ end: 0, writes: true, bytes: 5 * MB })]] },
  );
  expect(refused, 'some sequences fill the file').toBeGreaterThan(0);
});

test('it takes no message that is small, too large, or has no room, and takes one again after another was read', () => {
  expect(pool.write(Buffer.alloc(KB))).toBeUndefined();
  expect(pool.write(Buffer.alloc(9 * MB))).toBeUndefined();
  const first = pool.write(Buffer.alloc(5 * MB)) as Buffer;
  expect(pool.write(Buffer.alloc(5 * MB))).toBeUndefined();
  worker.read(first);
  expect(pool.write(Buffer.alloc(5 * MB))).toBeDefined();
});

test('messages arrive in order, through the file or not', () => {
  const arrived: unknown[] = [];
  const reader = new MessageReader(
    (message) => arrived.push(message),
    (error) => arrived.push(error),
    worker,
  );
  const sizes = [10, 100 * KB, 20, 7 * MB, 7 * MB, 30];
  const bytes = sizes.map((size) => toBytes([7, [new Uint8Array(size)], 0], pool));
  expect(bytes.map(({ length }) => length < KB)).toEqual([true, true, true, true, false, true]);
  for (const each of bytes) reader.push(each);
  expect(arrived.map((message) => ((message as unknown[])[1] as Uint8Array[])[0]?.length)).toEqual(sizes);
});
