import fc from 'fast-check';
import { expect, test } from 'vitest';
import { packDown, unpackDown } from '../../../src/protocol/binary-codec.js';
import type { DownFrame, TasksFrame } from '../../../src/protocol/frames.js';
import { ValueWriter } from '../../../src/protocol/value-writer.js';
import { runs } from '../../support/property-runs.js';

const number = fc.maxSafeNat();
const maybe = <T>(arbitrary: fc.Arbitrary<T>): fc.Arbitrary<T | undefined> =>
  fc.option(arbitrary, { nil: undefined, freq: 2 });

const tasksFrame: fc.Arbitrary<TasksFrame> = fc.record({
  type: fc.constant('tasks' as const),
  first: number,
  values: fc.array(fc.oneof(fc.constant(undefined), fc.jsonValue())),
  ids: fc.oneof(number, fc.array(number)),
  credit: number,
  attempts: maybe(fc.array(number)),
  timed: fc.boolean(),
  skips: maybe(fc.array(number)),
  solver: maybe(fc.string()),
});

const writer = new ValueWriter({});
const arrive = (frame: DownFrame): DownFrame => unpackDown(structuredClone(packDown(frame, writer)));

test('a frame with tasks round-trips, even after one that could not be sent', () => {
  fc.assert(
    fc.property(tasksFrame, (frame) => {
      expect(() => arrive({ ...frame, values: [...frame.values, Symbol('a')] })).toThrow('a symbol');
      expect(arrive(frame)).toEqual({ ...frame, isTransferred: false });
    }),
    runs(100),
  );
});

test.each<DownFrame>([
  { type: 'abort', leases: [1], reason: [] },
  { type: 'stop', abort: undefined },
  { type: 'broadcast', message: [Buffer.from('a')] },
])('other frames round-trip too: $type', (frame) => {
  expect(arrive(frame)).toStrictEqual(frame);
});
