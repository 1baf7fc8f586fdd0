import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { OrderedSink, RangeSet } from '../../src/results/ordered-sink.js';
import type { Task } from '../../src/task.js';
import { runs } from '../support/property-runs.js';
import { failed, pushResults, recordingSink, SinkRecorder, tasks } from './sink-recorder.js';

function setUp() {
  const inner = recordingSink();
  const observed = new SinkRecorder();
  return { inner, observed, sink: new OrderedSink(inner, observed, false) };
}

describe('results in order', () => {
  test('pass through unchanged if they are already ordered', () => {
    const { inner, sink } = setUp();
    expect(pushResults(sink, [0, 1, 2])).toBe(3);
    expect(pushResults(sink, [3])).toBe(1);
    expect(inner.log).toEqual(['1: r0 r1 r2', '1: r3']);
  });

  test('wait for earlier results, and count as buffered until then', () => {
    const { inner, sink } = setUp();
    expect(pushResults(sink, [1, 3])).toBe(0);
    expect(pushResults(sink, [0])).toBe(2);
    expect(pushResults(sink, [2])).toBe(2);
    expect(inner.log).toEqual(['1: r0 r1', '1: r2 r3']);
    expect(inner.times).toEqual([0, 10, 20, 30]);
  });

  test('keep their worker and timing metadata', () => {
    const { inner, sink } = setUp();
    pushResults(sink, [1], 7);
    pushResults(sink, [2], 8);
    sink.deliver(9, tasks(0), ['r0'], 4);
    expect(inner.log).toEqual(['9: r0', '7: r1', '8: r2']);
    expect(inner.times).toEqual([4, 10, 20]);
  });

  test('are not blocked by a failed task, which is reported immediately', () => {
    const { inner, sink, observed } = setUp();
    pushResults(sink, [1]);
    sink.fail(tasks(2)[0] as never, failed());
    pushResults(sink, [3]);
    expect(inner.log).toEqual(['failed 2']);
    sink.fail(tasks(0)[0] as never, failed());
    expect(inner.log).toEqual(['failed 2', 'failed 0', '1: r1 r3']);
    expect(observed.taken).toBe(2);
  });

  test('are not blocked by tasks that were cancelled', () => {
    const { inner, sink, observed } = setUp();
    pushResults(sink, [2]);
    sink.cancel(tasks(1, 0), 'why');
    expect(inner.log).toEqual(['cancelled 1 0', '1: r2']);
    expect(observed.taken).toBe(1);
    expect(pushResults(sink, [3])).toBe(1);
  });

  test('are dropped once delivery to the consumer has stopped', () => {
    const { inner, sink } = setUp();
    pushResults(sink, [1]);
    sink.mute('why');
    expect(pushResults(sink, [0])).toBe(1);
    sink.finish(() => undefined);
    // The muted downstream sink drops any later results.
    expect(inner.log).toEqual(['mute', '1: r0', 'over']);
  });

  test('of a streaming task are buffered until it is first, then pass through', () => {
    const { inner, sink, observed } = setUp();
    const [first, second, third] = tasks(0, 1, 2) as [Task, Task, Task];
    expect(sink.parts(7, second, ['b1'])).toBe(0);
    expect(sink.parts(8, third, ['c1'])).toBe(0);
    expect(sink.parts(9, first, ['a1', 'a2'])).toBe(2);
    expect(sink.parts(7, second, ['b2'])).toBe(0);
    sink.ended(third);
    sink.ended(first);
    expect(sink.parts(7, second, ['b3'])).toBe(1);
    sink.fail(second, failed());
    const notified = ['ended 2', 'ended 0', '7: b1 b2', '7: b3', 'failed 1', '8: c1'];
    expect(inner.log).toEqual(['9: a1 a2', ...notified]);
    expect(observed.taken).toBe(3);
  });

  test('are kept across the attempts of their task', () => {
    const { inner, sink } = setUp();
    const [first, second] = tasks(0, 1) as [Task, Task];
    sink.parts(1, second, ['old']);
    sink.parts(2, second, ['new']);
    // An attempt may return a single result although earlier attempts returned several.
    expect(pushResults(sink, [1])).toBe(0);
    sink.ended(first);
    expect(inner.log).toEqual(['ended 0', '1: old new', '1: r1']);
    expect(pushResults(sink, [2])).toBe(1);
  });

  test('request per-task timing if the consumer does', () => {
    expect(setUp().sink.timed).toBe(true);
  });

  test('are each emitted once, in order and as early as possible, regardless of arrival order', () => {
    const outcome = fc.record({ count: fc.integer({ min: 1, max: 4 }), kind: fc.nat(4), worker: fc.nat(1) });
    fc.assert(
      fc.property(fc.nat(30), fc.infiniteStream(outcome), fc.infiniteStream(fc.nat(1000)), (count, steps, picks) => {
        const { inner, sink, observed } = setUp();
        const waiting = Array.from({ length: count }, (_, seq) => seq);
        const skipped = new Set<number>();
        let taken = 0;
        while (waiting.length > 0) {
          const { count: many, kind, worker } = steps.next().value;
          const seqs = Array.from({ length: Math.min(many, waiting.length) }, () =>
            waiting.splice((picks.next().value as number) % waiting.length, 1),
          ).flat();
          if (kind === 0) sink.cancel(tasks(...seqs), 'why');
          else if (kind === 1) for (const task of tasks(...seqs)) sink.fail(task, failed());
          else taken += pushResults(sink, seqs, worker);
          if (kind < 2) for (const seq of seqs) skipped.add(seq);
          const settled = waiting.length === 0 ? count : Math.min(...waiting);
          const due = Array.from({ length: settled }, (_, seq) => seq).filter((seq) => !skipped.has(seq));
          const out = inner.log.filter((line) => /^\d:/.test(line)).flatMap((line) => line.slice(3).split(' '));
          expect(out).toEqual(due.map((seq) => `r${seq}`));
          expect(taken + observed.taken).toBe(due.length);
        }
      }),
      runs(300),
    );
  });
});

describe('skipped tasks', () => {
  test('take no more memory than their gaps, however many they are', () => {
    const skipped = new RangeSet();
    for (let number = 2; number < 100_000; number += 2) skipped.add(number);
    for (let number = 99_999; number > 0; number -= 2) skipped.add(number);
    expect(skipped.size).toBe(1);
    expect(skipped.takeRangeFrom(0)).toBe(0);
    skipped.add(0);
    expect(skipped.takeRangeFrom(0)).toBe(100_000);
    expect(skipped.size).toBe(0);
  });
});
