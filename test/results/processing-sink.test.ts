import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import type { Task } from '../../src/base/types/task.js';
import { Outlet } from '../../src/pipeline/outlet.js';
import { type ProcessingOptions, ProcessingSink } from '../../src/results/processing-sink.js';
import { PushBuffer } from '../../src/results/result-buffer.js';
import { runs } from '../support/property-runs.js';
import { failed, give, Heard, NO, tasks } from './sink-recorder.js';

/** Calls of `processResult` that the test settles. */
class Desk {
  readonly begun: string[] = [];
  readonly emitted: unknown[] = [];
  readonly heard = new Heard();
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
      this.heard,
    );
    const sink = new ProcessingSink(this.processing, buffer, this.heard);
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
    const desk = new Desk();
    expect(give(desk.sink, [0, 1, 2])).toBe(0);
    expect(desk.begun).toEqual(['r0']);
    await desk.end('r0');
    expect(desk.begun).toEqual(['r0', 'r1']);
    expect(desk.emitted).toEqual(['r0!']);
    expect(desk.heard.taken).toBe(1);
  });

  test('processes up to processConcurrency results at a time, in arrival order', async () => {
    const desk = new Desk({ processConcurrency: 2 });
    give(desk.sink, [0, 1, 2, 3]);
    expect(desk.begun).toEqual(['r0', 'r1']);
    await desk.end('r1');
    expect(desk.begun).toEqual(['r0', 'r1', 'r2']);
    give(desk.sink, [4]);
    expect(desk.begun).toHaveLength(3);
  });

  test('emits its values in completion order', async () => {
    const desk = new Desk({ processConcurrency: 2 });
    give(desk.sink, [0, 1]);
    await desk.end('r1');
    await desk.end('r0');
    expect(desk.emitted).toEqual(['r1!', 'r0!']);
    expect(desk.heard.taken).toBe(2);
  });

  test('emits in order with ordered, and counts waiting values as buffered', async () => {
    const desk = new Desk({ processConcurrency: 2, ordered: true });
    give(desk.sink, [0, 1, 2]);
    await desk.end('r1');
    expect(desk.emitted).toEqual([]);
    expect(desk.heard.taken).toBe(0);
    expect(desk.begun).toEqual(['r0', 'r1', 'r2']);
    await desk.end('r0');
    expect(desk.emitted).toEqual(['r0!', 'r1!']);
    expect(desk.heard.taken).toBe(2);
  });

  test('keeps a synchronous value in order behind a pending one', async () => {
    let end: (value: string) => void = () => undefined;
    const process = (result: unknown) => (result === 'r0' ? new Promise((resolve) => (end = resolve)) : `${result}!`);
    const desk = new Desk({ processResult: process, processConcurrency: 2, ordered: true });
    expect(give(desk.sink, [0, 1])).toBe(0);
    end('r0!');
    await Promise.resolve().then(() => undefined);
    expect(desk.emitted).toEqual(['r0!', 'r1!']);
    expect(desk.heard.taken).toBe(2);
  });

  test('emits synchronously if it is synchronous', () => {
    const desk = new Desk({ processResult: (result) => `${result}!` });
    expect(give(desk.sink, [0, 1])).toBe(2);
    expect(desk.emitted).toEqual(['r0!', 'r1!']);
  });

  test('is not called reentrantly for results that arrive while it runs', () => {
    const log: string[] = [];
    const desk: Desk = new Desk({
      processResult: (result) => {
        log.push(`begin ${result}`);
        if (result === 'r0') expect(give(desk.sink, [1])).toBe(0);
        log.push(`end ${result}`);
        return result;
      },
    });
    expect(give(desk.sink, [0])).toBe(2);
    expect(log).toEqual(['begin r0', 'end r0', 'begin r1', 'end r1']);
  });

  test.each([true, false])(
    'lets the stream end although results still waited when it threw (awaited: %s)',
    async (awaited) => {
      const desk = new Desk(
        awaited
          ? {}
          : {
              processResult: () => {
                throw NO;
              },
            },
      );
      give(desk.sink, [0, 1, 2]);
      await desk.breakOff('r0');
      expect(desk.heard.errors).toEqual([NO]);
      desk.sink.mute(NO);
      desk.sink.finish(desk.heard.drained);
      expect(desk.heard.isDrained).toBe(true);
    },
  );

  test('is awaited before the stream completes', async () => {
    const desk = new Desk({ processConcurrency: 2 });
    give(desk.sink, [0, 1, 2]);
    desk.sink.finish(desk.heard.drained);
    await desk.end('r1');
    await desk.end('r0');
    expect(desk.heard.isDrained).toBe(false);
    await desk.end('r2');
    expect(desk.heard.isDrained).toBe(true);
  });

  test('emits nothing after unsubscription', async () => {
    const desk = new Desk();
    give(desk.sink, [0, 1]);
    desk.sink.mute(NO);
    await desk.end('r0');
    desk.sink.finish(desk.heard.drained);
    expect(desk.emitted).toEqual([]);
    expect(desk.begun).toEqual(['r0']);
    expect(desk.heard.isDrained).toBe(true);
  });

  test.each(['before', 'after'])(
    'is not awaited after unsubscription (%s every task has its outcome)',
    async (when) => {
      const desk = new Desk({ processConcurrency: 2 });
      give(desk.sink, [0, 1, 2]);
      if (when === 'before') desk.sink.mute(NO);
      desk.sink.finish(desk.heard.drained);
      if (when === 'after') desk.sink.mute(NO);
      await Promise.resolve();
      expect(desk.heard.isDrained).toBe(true);
      await desk.end('r0');
      expect(desk.begun).toEqual(['r0', 'r1']);
      expect(desk.emitted).toEqual([]);
    },
  );

  test('buffers no results after unsubscription', () => {
    const desk = new Desk();
    desk.sink.mute(NO);
    expect(give(desk.sink, [0, 1])).toBe(2);
    expect(desk.sink.parts(1, tasks(2)[0] as Task, ['a', 'b', 'c'])).toBe(3);
    desk.sink.finish(desk.heard.drained);
    expect([desk.begun, desk.heard.isDrained]).toEqual([[], true]);
  });

  test('is not called for failed or cancelled tasks', () => {
    const desk = new Desk();
    desk.sink.fail(tasks(0)[0] as never, failed());
    desk.sink.cancel(tasks(1), 'why');
    expect([desk.begun, desk.heard.errors]).toEqual([[], [NO]]);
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
        const desk = new Desk({ processResult: process, processConcurrency: concurrency, ordered });
        let taken = 0;
        let next = 0;
        const endOne = async () => {
          running.splice(pick() % running.length, 1)[0]?.();
          await Promise.resolve().then(() => undefined);
        };
        for (const size of sizes) {
          taken += give(
            desk.sink,
            Array.from({ length: size }, () => next++),
          );
          expect(running.length).toBeLessThanOrEqual(concurrency);
          if (running.length > 0 && pick() % 2 === 0) await endOne();
          expect(taken + desk.heard.taken).toBe(desk.emitted.length);
        }
        desk.sink.finish(desk.heard.drained);
        while (running.length > 0) await endOne();
        const all = Array.from({ length: next }, (_, seq) => `r${seq}`);
        expect(ordered ? desk.emitted : new Set(desk.emitted)).toEqual(ordered ? all : new Set(all));
        expect(taken + desk.heard.taken).toBe(next);
        expect(desk.heard.isDrained).toBe(true);
      }),
      runs(150),
    );
  });
});
