import fc from 'fast-check';
import { Observable, Subject } from 'rxjs';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { OverflowError } from '../../src/errors.js';
import { fromDemand, openDemand } from '../../src/scheduler/from-demand.js';
import { fromObservable } from '../../src/scheduler/from-observable.js';
import type { Overflow } from '../../src/scheduler/types.js';
import { runs } from '../support/property-runs.js';
import { type Recording, record, watchRecordings } from './recording-sink.js';

watchRecordings();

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
