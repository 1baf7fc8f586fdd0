import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { Outlet } from '../../src/backpressure/outlet.js';
import { type ProcessingOptions, ProcessingSink } from '../../src/results/processing-sink.js';
import { PushBuffer } from '../../src/results/result-buffer.js';
import type { Task } from '../../src/task.js';
import { runs } from '../support/property-runs.js';
import { failed, NO, pushResults, SinkRecorder, tasks } from './sink-recorder.js';

/** Calls of `processResult` that the test settles. */
class ManualProcessor {
  readonly begun: string[] = [];
  readonly emitted: unknown[] = [];
  readonly observed = new SinkRecorder();
  private readonly ends = new Map<unknown, { resolve(value: unknown): void; reject(error: unknown): void }>();
  private readonly processing: ProcessingOptions;

  constructor(processing: Partial<ProcessingOptions> = {}) {
    this.processing = {
      processResult: (result) => {
        this.begun.push(String(result));
        return new Promise((resolve, reject) => this.ends.set(result, { resolve, reject }));
      },
      deadLetters: undefined,
      onOutcome: undefined,
      processConcurrency: 1,
      ordered: false,
      ...processing,
    };
  }

  get sink() {
    const buffer = new PushBuffer(
      { closed: false, outlet: new Outlet(), next: (value) => this.emitted.push(value) },
      (work) => work(),
      this.observed,
    );
    const sink = new ProcessingSink(this.processing, buffer, this.observed);
    Object.defineProperty(this, 'sink', { value: sink });
    return sink;
  }

  async end(result: string): Promise<void> {
    this.ends.get(result)?.resolve(`${result}!`);
    await Promise.resolve().then(() => undefined);
  }

  async breakOff(result: string): Promise<void> {
    this.ends.get(result)?.reject(NO);
    await Promise.resolve().then(() => undefined);
  }
}

describe('processResult', () => {
  test('processes one result at a time by default', async () => {
    const processor = new ManualProcessor();
    expect(pushResults(processor.sink, [0, 1, 2])).toBe(0);
    expect(processor.begun).toEqual(['r0']);
    await processor.end('r0');
    expect(processor.begun).toEqual(['r0', 'r1']);
    expect(processor.emitted).toEqual(['r0!']);
    expect(processor.observed.taken).toBe(1);
  });

  test('processes up to processConcurrency results at a time, in arrival order', async () => {
    const processor = new ManualProcessor({ processConcurrency: 2 });
    pushResults(processor.sink, [0, 1, 2, 3]);
    expect(processor.begun).toEqual(['r0', 'r1']);
    await processor.end('r1');
    expect(processor.begun).toEqual(['r0', 'r1', 'r2']);
    pushResults(processor.sink, [4]);
    expect(processor.begun).toHaveLength(3);
  });

  test('emits its values in completion order', async () => {
    const processor = new ManualProcessor({ processConcurrency: 2 });
    pushResults(processor.sink, [0, 1]);
    await processor.end('r1');
    await processor.end('r0');
    expect(processor.emitted).toEqual(['r1!', 'r0!']);
    expect(processor.observed.taken).toBe(2);
  });

  test('emits in order with ordered, and counts waiting values as buffered', async () => {
    const processor = new ManualProcessor({ processConcurrency: 2, ordered: true });
    pushResults(processor.sink, [0, 1, 2]);
    await processor.end('r1');
    expect(processor.emitted).toEqual([]);
    expect(processor.observed.taken).toBe(0);
    expect(processor.begun).toEqual(['r0', 'r1', 'r2']);
    await processor.end('r0');
    expect(processor.emitted).toEqual(['r0!', 'r1!']);
    expect(processor.observed.taken).toBe(2);
  });

  test('keeps a synchronous value in order behind a pending one', async () => {
    let end: (value: string) => void = () => undefined;
    const process = (result: unknown) => (result === 'r0' ? new Promise((resolve) => (end = resolve)) : `${result}!`);
    const processor = new ManualProcessor({ processResult: process, processConcurrency: 2, ordered: true });
    expect(pushResults(processor.sink, [0, 1])).toBe(0);
    end('r0!');
    await Promise.resolve().then(() => undefined);
    expect(processor.emitted).toEqual(['r0!', 'r1!']);
    expect(processor.observed.taken).toBe(2);
  });

  test('emits synchronously if it is synchronous', () => {
    const processor = new ManualProcessor({ processResult: (result) => `${result}!` });
    expect(pushResults(processor.sink, [0, 1])).toBe(2);
    expect(processor.emitted).toEqual(['r0!', 'r1!']);
  });

  test('is not called reentrantly for results that arrive while it runs', () => {
    const log: string[] = [];
    const processor: ManualProcessor = new ManualProcessor({
      processResult: (result) => {
        log.push(`begin ${result}`);
        if (result === 'r0') expect(pushResults(processor.sink, [1])).toBe(0);
        log.push(`end ${result}`);
        return result;
      },
    });
    expect(pushResults(processor.sink, [0])).toBe(2);
    expect(log).toEqual(['begin r0', 'end r0', 'begin r1', 'end r1']);
  });

  test.each([true, false])(
    'lets the stream end although results still waited when it threw (awaited: %s)',
    async (awaited) => {
      const processor = new ManualProcessor(
        awaited
          ? {}
          : {
              processResult: () => {
                throw NO;
              },
            },
      );
      pushResults(processor.sink, [0, 1, 2]);
      await processor.breakOff('r0');
      expect(processor.observed.errors).toEqual([NO]);
      processor.sink.mute(NO);
      processor.sink.finish(processor.observed.drained);
      expect(processor.observed.isDrained).toBe(true);
    },
  );

  test('is awaited before the stream completes', async () => {
    const processor = new ManualProcessor({ processConcurrency: 2 });
    pushResults(processor.sink, [0, 1, 2]);
    processor.sink.finish(processor.observed.drained);
    await processor.end('r1');
    await processor.end('r0');
    expect(processor.observed.isDrained).toBe(false);
    await processor.end('r2');
    expect(processor.observed.isDrained).toBe(true);
  });

  test('emits nothing after unsubscription', async () => {
    const processor = new ManualProcessor();
    pushResults(processor.sink, [0, 1]);
    processor.sink.mute(NO);
    await processor.end('r0');
    processor.sink.finish(processor.observed.drained);
    expect(processor.emitted).toEqual([]);
    expect(processor.begun).toEqual(['r0']);
    expect(processor.observed.isDrained).toBe(true);
  });

  test.each(['before', 'after'])(
    'is not awaited after unsubscription (%s every task has its outcome)',
    async (when) => {
      const processor = new ManualProcessor({ processConcurrency: 2 });
      pushResults(processor.sink, [0, 1, 2]);
      if (when === 'before') processor.sink.mute(NO);
      processor.sink.finish(processor.observed.drained);
      if (when === 'after') processor.sink.mute(NO);
      await Promise.resolve();
      expect(processor.observed.isDrained).toBe(true);
      await processor.end('r0');
      expect(processor.begun).toEqual(['r0', 'r1']);
      expect(processor.emitted).toEqual([]);
    },
  );

  test('buffers no results after unsubscription', () => {
    const processor = new ManualProcessor();
    processor.sink.mute(NO);
    expect(pushResults(processor.sink, [0, 1])).toBe(2);
    expect(processor.sink.parts(1, tasks(2)[0] as Task, ['a', 'b', 'c'])).toBe(3);
    processor.sink.finish(processor.observed.drained);
    expect([processor.begun, processor.observed.isDrained]).toEqual([[], true]);
  });

  test('is not called for failed or cancelled tasks', () => {
    const processor = new ManualProcessor();
    processor.sink.fail(tasks(0)[0] as never, failed());
    processor.sink.cancel(tasks(1), 'why');
    expect([processor.begun, processor.observed.errors]).toEqual([[], [NO]]);
  });

  test('never exceeds processConcurrency, and emits every value once', async () => {
    const run = fc.record({
      sizes: fc.array(fc.integer({ min: 1, max: 5 }), { maxLength: 8 }),
      concurrency: fc.integer({ min: 1, max: 4 }),
      ordered: fc.boolean(),
      picks: fc.infiniteStream(fc.nat(1000)),
    });
    await fc.assert(
      fc.asyncProperty(run, async ({ sizes, concurrency, ordered, picks }) => {
        const running: (() => void)[] = [];
        const pick = () => picks.next().value as number;
        const process = (result: unknown) =>
          pick() % 3 === 0 ? result : new Promise((resolve) => running.push(() => resolve(result)));
        const processor = new ManualProcessor({ processResult: process, processConcurrency: concurrency, ordered });
        let taken = 0;
        let next = 0;
        const endOne = async () => {
          running.splice(pick() % running.length, 1)[0]?.();
          await Promise.resolve().then(() => undefined);
        };
        for (const size of sizes) {
          taken += pushResults(
            processor.sink,
            Array.from({ length: size }, () => next++),
          );
          expect(running.length).toBeLessThanOrEqual(concurrency);
          if (running.length > 0 && pick() % 2 === 0) await endOne();
          expect(taken + processor.observed.taken).toBe(processor.emitted.length);
        }
        processor.sink.finish(processor.observed.drained);
        while (running.length > 0) await endOne();
        const all = Array.from({ length: next }, (_, seq) => `r${seq}`);
        expect(ordered ? processor.emitted : new Set(processor.emitted)).toEqual(ordered ? all : new Set(all));
        expect(taken + processor.observed.taken).toBe(next);
        expect(processor.observed.isDrained).toBe(true);
      }),
      runs(150),
    );
  });
});
