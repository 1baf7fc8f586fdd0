import * as fc from 'fast-check';
import { asyncScheduler, concat, EMPTY, NEVER, Observable, of, range, Subject, scheduled, throwError } from 'rxjs';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { OverflowError } from '../../src/errors.js';
import { fromDemand, openDemand } from '../../src/scheduler/from-demand.js';
import { fromObservable } from '../../src/scheduler/from-observable.js';
import { OverflowBuffer } from '../../src/scheduler/overflow-buffer.js';
import type { Overflow } from '../../src/scheduler/types.js';
import { runs } from '../support/property-runs.js';
import { waitFor } from '../support/wait-for.js';
import { type Recording, record, unhandled, watchRecordings } from './recording-sink.js';

watchRecordings();

describe('an Observable', () => {
  const numbers = (count: number, from = 0): number[] => Array.from({ length: count }, (_, n) => from + n);

  describe('fromObservable', () => {
    it('subscribes immediately, before there is any demand', () => {
      const subject = new Subject<number>();
      const run = record(fromObservable(subject, undefined));
      expect(subject.observed).toBe(true);
      subject.next(1);
      run.request(1);
      expect(run.values).toEqual([1]);
    });

    it('holds values back until there are credits for them, and keeps their order', () => {
      const subject = new Subject<number>();
      const run = record(fromObservable(subject, undefined));
      for (const n of numbers(5)) subject.next(n);
      run.request(2);
      expect(run.arrays).toEqual([[0, 1]]);
      run.request(5);
      subject.next(5);
      subject.next(6);
      expect(run.arrays).toEqual([[0, 1], [2, 3, 4], [5], [6]]);
      subject.next(7);
      expect(run.delivered).toBe(7);
    });

    it('delivers falsy values as tasks', () => {
      const given = [undefined, 0, '', false, null];
      const run = record(fromObservable(of(...given), undefined));
      run.request(9);
      expect(run.values).toEqual(given);
    });

    it('completes after delivering the buffered values', () => {
      const run = record(fromObservable(of('a', 'b'), undefined));
      expect(run.ending).toBeUndefined();
      run.request(1);
      expect(run.ending).toBeUndefined();
      run.request(1);
      expect(run.values).toEqual(['a', 'b']);
      expect(run.ending).toEqual({ kind: 'end' });
    });

    it('ends without a credit if the buffer is empty', () => {
      expect(record(fromObservable(EMPTY, undefined)).ending).toEqual({ kind: 'end' });
    });

    it.each([
      ['undefined', undefined],
      ['an error', new Error('broken')],
    ])('fails after delivering the buffered values: %s', (_, thrown) => {
      const run = record(
        fromObservable(
          concat(
            of(1, 2),
            throwError(() => thrown),
          ),
          undefined,
        ),
      );
      run.request(1);
      expect(run.ending).toBeUndefined();
      run.request(9);
      expect(run.values).toEqual([1, 2]);
      expect(run.ending).toEqual({ kind: 'fail', error: thrown });
    });

    it('fails when subscribing throws', () => {
      const thrown = new Error('no subscription');
      const broken = new Observable<number>(() => {
        throw thrown;
      });
      expect(record(fromObservable(broken, undefined)).error).toBe(thrown);
    });

    it('subscribes again each time it is opened', () => {
      const open = fromObservable(of(1, 2), undefined);
      for (const run of [record(open), record(open)]) {
        run.request(9);
        expect(run.values).toEqual([1, 2]);
      }
    });
  });

  describe('closing an Observable', () => {
    it('unsubscribes exactly once and delivers nothing more', () => {
      const teardown = vi.fn();
      const subject = new Subject<number>();
      const source = new Observable<number>((subscriber) => {
        subject.subscribe(subscriber);
        return teardown;
      });
      const run = record(fromObservable(source, undefined));
      subject.next(1);
      run.close();
      run.close();
      run.request(5);
      subject.next(2);
      expect(teardown).toHaveBeenCalledTimes(1);
      expect(subject.observed).toBe(false);
      expect(run.values).toEqual([]);
    });

    it('does not tear down twice what has completed', () => {
      const teardown = vi.fn();
      const run = record(
        fromObservable(
          new Observable<number>((subscriber) => {
            subscriber.add(teardown);
            subscriber.complete();
          }),
          undefined,
        ),
      );
      run.close();
      expect(teardown).toHaveBeenCalledTimes(1);
    });

    it('from inside next delivers nothing more, not even the end', () => {
      const run = record(fromObservable(concat(of(1), of(2)), undefined), { next: (_, self) => self.close() });
      run.request(1);
      run.request(9);
      expect(run.values).toEqual([1]);
      expect(run.ending).toBeUndefined();
    });

    it('from inside next while the Observable emits synchronously stops it', () => {
      const emitted: number[] = [];
      const subject = new Subject<void>();
      const loop = new Observable<number>((subscriber) => {
        subject.subscribe(() => {
          for (let n = 0; n < 100 && !subscriber.closed; n++) {
            emitted.push(n);
            subscriber.next(n);
          }
        });
      });
      const run = record(fromObservable(loop, undefined), { next: (tasks, self) => tasks[0] === 2 && self.close() });
      run.request(10);
      subject.next();
      expect(emitted).toEqual([0, 1, 2]);
      expect(run.values).toEqual([0, 1, 2]);
    });

    it('never throws: what the teardown throws is reported as unhandled', async () => {
      const thrown = new Error('teardown');
      const run = record(
        fromObservable(
          new Observable<number>(() => () => {
            throw thrown;
          }),
          undefined,
        ),
      );
      run.close();
      await waitFor(() => expect(unhandled).toMatchObject([{ errors: [thrown] }]));
    });
  });

  describe('reentrancy', () => {
    it('a value sent from inside next comes after the array that is being delivered', () => {
      const subject = new Subject<number>();
      const run = record(fromObservable(subject, { strategy: 'error', limit: 0 }), {
        next: (tasks) => {
          if (tasks[0] === 0) for (const n of [1, 2]) subject.next(n);
        },
      });
      run.request(3);
      subject.next(0);
      expect(run.arrays).toEqual([[0], [1, 2]]);
    });

    it('an end sent from inside next comes after it', () => {
      const subject = new Subject<number>();
      const run = record(fromObservable(subject, undefined), { next: () => subject.complete() });
      run.request(3);
      subject.next(0);
      expect(run.ending).toEqual({ kind: 'end' });
    });

    it('a request from inside next does not grow the stack', () => {
      const run = record(fromObservable(range(0, 50_000), { strategy: 'buffer' }), {
        next: (_, self) => self.requested < 50_000 && self.request(1),
      });
      run.request(1);
      expect(run.delivered).toBe(50_000);
      expect(run.ending).toEqual({ kind: 'end' });
    });
  });

  describe('overflow', () => {
    const push = (count: number, overflow: Overflow | undefined): Recording<number> => {
      const run = record(fromObservable(concat(range(0, count), NEVER), overflow));
      return run;
    };

    it('is an error at 256 MiB if the strategy has no limit, immediately, and names pullFrom', () => {
      const subject = new Subject<Uint8Array>();
      const run = record(fromObservable(subject, { strategy: 'error' }));
      const large = new Uint8Array(2 ** 20);
      for (let n = 0; n < 256; n++) subject.next(large);
      expect(run.ending).toBeUndefined();
      subject.next(large);
      expect(subject.observed).toBe(false);
      expect(run.delivered).toBe(0);
      expect(run.error).toBeInstanceOf(OverflowError);
      expect(run.error).toMatchObject({ limit: 2 ** 28, message: expect.stringMatching(/256 MiB.*pullFrom/) });
    });

    it('counts only the bytes of buffered values', () => {
      const subject = new Subject<string>();
      const run = record(fromObservable(subject, { bytes: 10_000 }));
      for (let round = 0; round < 100; round++) {
        for (let n = 0; n < 5; n++) subject.next('x'.repeat(1000));
        run.request(round === 0 ? 2 : 5);
      }
      expect(run.ending).toBeUndefined();
    });

    it('drops the oldest values by their bytes too', () => {
      const subject = new Subject<string>();
      const run = record(fromObservable(subject, { strategy: 'drop-oldest', bytes: 3000 }));
      for (const letter of 'abcdefg') subject.next(letter.repeat(1000));
      run.request(100);
      expect(run.values.map((task) => task[0]).join('')).toBe('efg');
    });

    it('error: delivers accepted values first, and unsubscribes immediately', () => {
      const subject = new Subject<number>();
      const run = record(fromObservable(subject, { strategy: 'error', limit: 2 }));
      run.request(1);
      for (const n of numbers(3)) subject.next(n);
      expect(subject.observed).toBe(true);
      subject.next(3);
      expect(subject.observed).toBe(false);
      expect(run.ending).toBeUndefined();
      run.request(1);
      expect(run.ending).toBeUndefined();
      run.request(1);
      expect(run.values).toEqual([0, 1, 2]);
      expect(run.error).toMatchObject({ name: 'OverflowError', limit: 2 });
      expect(run.dropped).toBe(1);
    });

    it('error: an Observable that emits while it is subscribed to is stopped in the middle', () => {
      let emitted = 0;
      const loop = new Observable<number>((subscriber) => {
        while (!subscriber.closed) subscriber.next(emitted++);
      });
      const run = record(fromObservable(loop, { strategy: 'error', limit: 3 }));
      expect(emitted).toBe(4);
      run.request(9);
      expect(run.values).toEqual([0, 1, 2]);
      expect(run.error).toBeInstanceOf(OverflowError);
    });

    it('error with limit 0 fails at the first value without a credit', () => {
      const run = push(1, { strategy: 'error', limit: 0 });
      expect(run.error).toBeInstanceOf(OverflowError);
    });

    it('drop-newest drops and counts values that arrive while the buffer is full', () => {
      const run = push(5, { strategy: 'drop-newest', limit: 2 });
      run.request(9);
      expect(run.values).toEqual([0, 1]);
      expect(run.dropped).toBe(3);
    });

    it('drop-oldest drops and counts the oldest buffered values', () => {
      const run = push(5, { strategy: 'drop-oldest', limit: 2 });
      run.request(9);
      expect(run.values).toEqual([3, 4]);
      expect(run.dropped).toBe(3);
    });

    it.each(['drop-oldest', 'drop-newest'] as const)(
      '%s with limit 0 delivers only values that arrive while there is credit',
      (strategy) => {
        const subject = new Subject<number>();
        const run = record(fromObservable(subject, { strategy, limit: 0 }));
        subject.next(0);
        run.request(1);
        subject.next(1);
        subject.next(2);
        expect(run.values).toEqual([1]);
        expect(run.dropped).toBe(2);
      },
    );

    it('buffer keeps everything', () => {
      const run = push(100_000, { strategy: 'buffer', limit: 1 });
      run.request(200_000);
      expect(run.delivered).toBe(100_000);
      expect(run.dropped).toBe(0);
    });

    it('an option given as undefined means its default', () => {
      const run = push(65_536, { strategy: 'error', limit: undefined });
      expect(run.ending).toBeUndefined();
      run.close();
    });
  });

  it('works with asynchronous values', async () => {
    const run = record(fromObservable(scheduled([1, 2], asyncScheduler), undefined));
    run.request(9);
    await run.over;
    expect(run.values).toEqual([1, 2]);
  });
});

describe('the overflow buffer', () => {
  /** Creates a gate whose producer keeps pushing after it was told to stop. */
  function overflowingGate() {
    const held: { gate?: OverflowBuffer<number> } = {};
    const run = record<number>((sink) => {
      const stop = (): void => {
        held.gate?.push(99);
        held.gate?.fail('too late');
        held.gate?.end();
      };
      held.gate = new OverflowBuffer(sink, { overflow: { strategy: 'error', limit: 1 }, advice: 'wait', stop });
      return held.gate;
    });
    return { run, gate: held.gate as OverflowBuffer<number> };
  }

  it('ignores values that are pushed after an overflow', () => {
    const { run, gate } = overflowingGate();
    gate.push(1);
    gate.push(2);
    gate.push(3);
    run.request(9);
    expect(run.values).toEqual([1]);
    expect(run.error).toMatchObject({ name: 'OverflowError' });
  });

  it('ignores values that are pushed after completion', () => {
    const { run, gate } = overflowingGate();
    gate.push(1);
    gate.end();
    gate.push(2);
    gate.fail('late');
    run.request(9);
    expect(run.values).toEqual([1]);
    expect(run.ending).toEqual({ kind: 'end' });
  });

  it('ignores values that are pushed after closing', () => {
    const { run, gate } = overflowingGate();
    run.request(2);
    run.close();
    gate.push(1);
    expect(run.values).toEqual([]);
    expect(run.ending).toBeUndefined();
  });
});

describe('arbitrary push sources', () => {
  type Kind = 'push' | 'request' | 'complete' | 'error' | 'close' | 'nothing';
  interface Step {
    readonly kind: Kind;
    readonly count: number;
  }

  const step = (kinds: readonly Kind[]): fc.Arbitrary<Step> =>
    fc.record({ kind: fc.constantFrom(...kinds), count: fc.integer({ min: 1, max: 6 }) });
  const usual: readonly Kind[] = ['push', 'push', 'push', 'push', 'push', 'request', 'request', 'request', 'nothing'];
  const outside = fc.array(
    fc.oneof({ weight: 15, arbitrary: step(usual) }, { weight: 1, arbitrary: step(['complete', 'error', 'close']) }),
    {
      maxLength: 40,
    },
  );
  const inside = fc.array(step([...usual, 'nothing', 'nothing', 'complete', 'close']), { maxLength: 6 });
  const overflow = fc.record({
    strategy: fc.constantFrom<Overflow['strategy']>('error', 'drop-newest', 'drop-oldest', 'buffer'),
    limit: fc.nat(8),
  });

  /** Creates a hot Observable that counts up and records what its subscriber does. */
  function hot() {
    const subject = new Subject<number>();
    const teardown = vi.fn();
    const facts = { pushed: 0, over: undefined as 'complete' | 'error' | undefined };
    const source$ = new Observable<number>((subscriber) => {
      subject.subscribe(subscriber);
      return teardown;
    });
    const act = (run: Recording<number>, { kind, count }: Step): void => {
      if (kind === 'push') for (let n = 0; n < count && subject.observed; n++) subject.next(facts.pushed++);
      if (kind === 'request') run.request(count);
      if (kind === 'close') run.close();
      if (!subject.observed) return;
      if (kind === 'complete' || kind === 'error') facts.over = kind;
      if (kind === 'complete') subject.complete();
      if (kind === 'error') subject.error(undefined);
    };
    return { source$, facts, act, teardown };
  }

  describe('an Observable', () => {
    it('any call sequence preserves order, credits and the limit, with one teardown and nothing after the end', () => {
      fc.assert(
        fc.property(outside, inside, overflow, (steps, nested, policy) => {
          const { source$, facts, act, teardown } = hot();
          const reacting = [...nested];
          const run = record(fromObservable(source$, policy), {
            next: (_, self) => {
              const wanted = reacting.shift();
              if (wanted) act(self, wanted);
            },
          });
          for (const each of steps) act(run, each);

          expect(run.breaches).toEqual([]);
          const before = run.values;
          expect(before).toEqual([...new Set(before)].sort((a, b) => a - b));
          if (policy.strategy !== 'drop-oldest' && policy.strategy !== 'drop-newest') {
            expect(before).toEqual(before.map((_, n) => n));
            if (policy.strategy === 'buffer' && !run.closed) expect(run.dropped).toBe(0);
          }
          if (policy.strategy === 'buffer' && !run.closed)
            expect(run.delivered).toBe(Math.min(run.requested, facts.pushed));

          reacting.length = 0;
          if (!run.closed) {
            run.request(1000);
            const waited = run.delivered - before.length;
            if (policy.strategy !== 'buffer') expect(waited).toBeLessThanOrEqual(policy.limit);
            const overflowed = run.ending?.kind === 'fail' && run.ending.error instanceof OverflowError;
            expect(run.delivered + run.dropped).toBe(facts.pushed);
            if (policy.strategy === 'error') expect(run.dropped).toBe(Number(overflowed));
            expect(run.ending?.kind).toBe(overflowed || facts.over === 'error' ? 'fail' : facts.over && 'end');
          }
          run.close();
          expect(run.delivered + run.dropped).toBe(facts.pushed);
          expect(teardown).toHaveBeenCalledTimes(1);
        }),
        runs(2000),
      );
    });
  });

  describe('fromDemand', () => {
    it('receives exactly the available credits, regardless of when and where they are granted', () => {
      // A small demand is delayed briefly while a large one is outstanding.
      vi.useFakeTimers();
      onTestFinished(() => void vi.useRealTimers());
      fc.assert(
        fc.property(
          fc.array(
            fc.record({ kind: fc.constantFrom('request', 'produce', 'listen'), count: fc.integer({ min: 1, max: 6 }) }),
            { maxLength: 40 },
          ),
          fc.array(fc.nat(3), { maxLength: 10 }),
          fc.boolean(),
          (steps, nested, atOnce) => {
            let notified = 0;
            let made = 0;
            let listen: () => void = () => undefined;
            let produce: (count: number) => void = () => undefined;
            const scheduler = fromDemand(
              (demand$) =>
                new Observable<number>((subscriber) => {
                  produce = (count) => {
                    for (let n = 0; n < count && made < notified; n++) subscriber.next(made++);
                  };
                  listen = () => {
                    listen = () => undefined;
                    subscriber.add(
                      demand$.subscribe((count) => {
                        expect(Number.isSafeInteger(count) && count > 0).toBe(true);
                        notified += count;
                        if (atOnce) produce(count);
                      }),
                    );
                  };
                }),
            );
            const reacting = [...nested];
            const run = record(openDemand(scheduler, { strategy: 'error', limit: 0 }), {
              next: (_, self) => {
                const count = reacting.shift();
                if (count) self.request(count);
              },
            });
            for (const { kind, count } of steps) {
              if (kind === 'request') run.request(count);
              if (kind === 'listen') listen();
              if (kind === 'produce') produce(count);
              expect(notified).toBeLessThanOrEqual(run.requested);
            }
            listen();
            vi.runAllTimers();
            expect(notified).toBe(run.requested);
            produce(notified);
            listen();
            produce(notified);
            expect(run.breaches).toEqual([]);
            expect(run.ending).toBeUndefined();
            expect(run.values).toEqual(run.values.map((_, n) => n));
            for (vi.runAllTimers(); made < notified; vi.runAllTimers()) produce(notified);
            expect(run.delivered).toBe(run.requested);
          },
        ),
        runs(1000),
      );
    });
  });
});
