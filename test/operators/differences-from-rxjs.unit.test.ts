// One test for each row of the table "from and mergeMap" in docs/migration.md. Each runs RxJS too.
import { mapAsync, OptionError, pullFrom } from 'rearguard';
import * as rx from 'rxjs';
import { describe, expect, it, vi } from 'vitest';
import { fakeTimeForEach, settle, wait } from '../support/fake-time.js';
import { collect, stuck } from '../support/pipes.js';

fakeTimeForEach();

async function outcomeOf<V>(values$: rx.Observable<V>) {
  const run = collect(values$);
  await settle();
  return run;
}

const completesWith = (...values: unknown[]) => ({ values, ending: 'complete' });

describe('unlike mergeMap, mapAsync', () => {
  it('runs one call at a time by default, and refuses a concurrency of Infinity', async () => {
    async function callsStarted(step: (save: (n: number) => Promise<number>) => rx.OperatorFunction<number, number>) {
      const save = vi.fn(stuck<number>().pass);
      await outcomeOf(rx.range(100).pipe(step(save)));
      return save.mock.calls.length;
    }
    expect(await callsStarted((save) => rx.mergeMap(save))).toBe(100);
    expect(await callsStarted((save) => rx.mergeMap(save, Infinity))).toBe(100);
    expect(await callsStarted((save) => mapAsync(save))).toBe(1);
    expect(await callsStarted((save) => mapAsync(save, { concurrency: 4 }))).toBe(4);
    expect(() => mapAsync(rx.identity, { concurrency: Infinity })).toThrow(OptionError);
  });

  it('passes a context with the index as the second argument', async () => {
    const second = async (_: string, argument: unknown) => argument;
    const letters$ = rx.of('a', 'b');
    expect(await outcomeOf(letters$.pipe(rx.mergeMap(second)))).toEqual(completesWith(0, 1));
    expect(await outcomeOf(letters$.pipe(mapAsync(second)))).toMatchObject(completesWith({ index: 0 }, { index: 1 }));
  });

  describe('emits an iterable as one result', () => {
    function* pair() {
      yield* [1, 2];
    }

    it.each<[string, () => Iterable<number>]>([
      ['an array', () => [1, 2]],
      ['a Set', () => new Set([1, 2])],
      ['a synchronous generator', pair],
    ])('such as %s, which concatAll flattens', async (_, items) => {
      expect(await outcomeOf(rx.of(0).pipe(rx.mergeMap(items)))).toEqual(completesWith(1, 2));
      const { values } = await outcomeOf(rx.of(0).pipe(mapAsync(items)));
      // A generator that had been run would have no items left.
      expect(values.map((result) => [...result])).toEqual([[1, 2]]);
      expect(await outcomeOf(rx.of(0).pipe(mapAsync(items), rx.concatAll()))).toEqual(completesWith(1, 2));
    });

    it('but flattens an async generator, as mergeMap does', async () => {
      async function* items() {
        yield* pair();
      }
      expect(await outcomeOf(rx.of(0).pipe(rx.mergeMap(items)))).toEqual(completesWith(1, 2));
      expect(await outcomeOf(rx.of(0).pipe(mapAsync(items)))).toEqual(completesWith(1, 2));
    });
  });

  it('finishes the accepted values before it forwards an error of the source', async () => {
    const error = new Error('cannot read');
    const rows$ = rx.concat(
      rx.of(1, 2),
      rx.throwError(() => error),
    );
    const save = (row: number) => wait(10).then(() => row);
    expect(await outcomeOf(rows$.pipe(rx.mergeMap(save)))).toEqual({ values: [], ending: error });
    expect(await outcomeOf(rows$.pipe(mapAsync(save)))).toEqual({ values: [1, 2], ending: error });
  });
});

describe('unlike from, pullFrom', () => {
  it('emits the first value of an iterable in a microtask', async () => {
    expect(collect(rx.from([1])).values).toEqual([1]);
    const { values } = collect(pullFrom([1]));
    expect(values).toEqual([]);
    await Promise.resolve();
    expect(values).toEqual([1]);
  });

  it.each<[string, rx.ObservableInput<string>]>([
    ['a promise', Promise.resolve('a')],
    ['a string', 'a'],
    ['an array-like', { 0: 'a', length: 1 }],
  ])('refuses %s', async (_, source) => {
    expect(await outcomeOf(rx.from(source))).toEqual(completesWith('a'));
    expect(() => pullFrom(source as never)).toThrow(OptionError);
  });

  it('calls a function with Symbol.observable, unless it is wrapped in from', async () => {
    // Without a polyfill for the symbol, libraries use this string.
    const key = Symbol.observable ?? '@@observable';
    const source = Object.assign(() => ['called'], { [key]: () => rx.of('subscribed') });
    const subscribed$ = rx.from(source as unknown as rx.InteropObservable<string>);
    expect(await outcomeOf(subscribed$)).toEqual(completesWith('subscribed'));
    expect(await outcomeOf(pullFrom(source))).toEqual(completesWith('called'));
    expect(await outcomeOf(pullFrom(subscribed$))).toEqual(completesWith('subscribed'));
  });
});
