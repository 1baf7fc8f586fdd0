import { describe, expect, test } from 'vitest';
import { PullBuffer } from '../../src/results/result-buffer.js';
import { failed, NO, pushResults, SinkRecorder, tasks } from './sink-recorder.js';

function setUp(arrived: (buffer: PullBuffer) => void = () => undefined, capacity = 16) {
  const observed = new SinkRecorder();
  const consumer = { attach: () => undefined, arrived: () => arrived(buffer) };
  const buffer: PullBuffer = new PullBuffer(consumer, (work) => work(), observed, capacity);
  return { observed, buffer };
}

describe('results that are consumed one by one', () => {
  test('count as buffered until they are consumed', () => {
    const { buffer, observed } = setUp();
    expect(pushResults(buffer, [0, 1])).toBe(0);
    expect(buffer.size).toBe(2);
    expect(buffer.take()).toBe('r0');
    expect(observed.taken).toBe(1);
    expect(buffer.take()).toBe('r1');
    expect(observed.taken).toBe(2);
    expect(buffer.size).toBe(0);
  });

  test('are acknowledged in batches of a sixteenth of the capacity, or when the buffer is empty', () => {
    const { buffer, observed } = setUp(undefined, 160);
    pushResults(buffer, [...Array(24).keys()]);
    const reported = Array.from({ length: 24 }, () => {
      buffer.take();
      return observed.taken;
    });
    expect(reported).toEqual([...Array(9).fill(0), ...Array(10).fill(10), ...Array(4).fill(20), 24]);
  });

  test('are acknowledged in batches of at most 64', () => {
    const { buffer, observed } = setUp(undefined, 1_000_000);
    pushResults(buffer, [...Array(65).keys()]);
    for (let n = 0; n < 63; n++) buffer.take();
    expect(observed.taken).toBe(0);
    buffer.take();
    expect(observed.taken).toBe(64);
  });

  test('are acknowledged on arrival if a consumer is waiting', () => {
    const { buffer, observed } = setUp((buffer) => buffer.take());
    expect(pushResults(buffer, [0, 1])).toBe(2);
    expect(observed.taken).toBe(0);
  });

  test('can be undefined', () => {
    const { buffer } = setUp();
    buffer.deliver(1, tasks(0), [undefined], 1);
    expect(buffer.size).toBe(1);
    expect(buffer.take()).toBeUndefined();
  });

  test('from before a failure are kept, and later ones are ignored', () => {
    const { buffer, observed } = setUp();
    pushResults(buffer, [0]);
    buffer.fail(tasks(1)[0] as never, failed());
    expect(observed.errors).toEqual([NO]);
    buffer.mute();
    pushResults(buffer, [2]);
    expect(buffer.size).toBe(1);
    expect(buffer.take()).toBe('r0');
  });

  test('do not prevent the stream from ending while they are buffered', () => {
    const { buffer, observed } = setUp();
    pushResults(buffer, [0]);
    buffer.finish(observed.drained);
    expect(observed.isDrained).toBe(true);
  });
});
