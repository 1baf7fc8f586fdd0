import { describe, expect, it } from 'vitest';
import * as binary from '../../../src/base/protocol/binary-codec.js';
import * as clone from '../../../src/base/protocol/clone-codec.js';
import type { OutcomesFrame, TasksFrame } from '../../../src/base/protocol/frames.js';

const MB = 1e6;
const image = () => new Uint8Array(new SharedArrayBuffer(MB));

describe.each([
  ['Node', binary],
  ['browsers', clone],
])('shared memory in the codec of %s', (_, codec) => {
  /** The size that the pool counts for a result. */
  function megabytesOf(result: unknown): number {
    const reader = codec.createPoolCodec({}).createReader();
    const frames: unknown[] = [];
    const post = (message: unknown) => frames.push(...reader.receive(structuredClone(message)));
    const outbox = codec.createOutbox({} as never, { post, now: () => 0, memory: () => undefined }, undefined);
    outbox.result({ lease: 1, timed: false, startedAt: 0, children: undefined }, result, false);
    outbox.buffer?.send();
    return Math.round((frames[0] as OutcomesFrame).bytes / MB);
  }

  it('counts in the first result that has it', () => {
    const data = image();
    expect(megabytesOf({ data, row: data.subarray(8), mask: image().buffer })).toBe(2);
    expect(megabytesOf({ data })).toBe(0);
  });

  it('counts neither in a task, nor in a result that has it from its task', () => {
    const values: unknown[] = [{ table: image() }, { table: image() }];
    const message = codec.createPoolCodec({}).packFrame({ type: 'tasks', first: 1, credit: 1, values } as TasksFrame);
    expect(codec.serializedBytes(message)).toBeLessThan(1000);
    const [task] = (codec.createFrameReader()(structuredClone(message)) as TasksFrame).values;
    expect(megabytesOf({ task, data: image() })).toBe(1);
  });
});
