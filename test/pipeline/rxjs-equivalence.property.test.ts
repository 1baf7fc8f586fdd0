// Random pipelines are run with the stages of this package, and with the RxJS operators that they replace.
import fc from 'fast-check';
import { createPool, mapAsync, type Pool, type PoolClosedError, pullFrom, solveWith, withPayload } from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import * as rx from 'rxjs';
import { expect, test } from 'vitest';
import { after, inFakeTime } from '../support/model/fake-time.js';
import { runs } from '../support/property-runs.js';

/** The payload is shared, and only makes a value look large, so that a few dozen reach every limit on bytes. */
interface Item {
  readonly id: number;
  readonly payload?: Uint8Array;
}
type Items = rx.Observable<Item>;
type Step = rx.MonoTypeOperatorFunction<Item>;
const LARGE = new Uint8Array(2 ** 20);

/** The operators that differ between the two runs. */
interface Kit {
  from(items: () => Iterable<Item>): Items;
  flatten<T>(project: (value: T) => Items | Promise<Item>, concurrency: number): rx.OperatorFunction<T, Item>;
  solve(ms: number, isShared: boolean): Step;
}

const later = <V>(ms: number, value: V): Promise<V> => (ms > 0 ? after(ms).then(() => value) : Promise.resolve(value));

const PLAIN: Kit = {
  // Like pullFrom, it starts in a microtask, when all branches of a share have subscribed.
  from: (items) => rx.defer(items).pipe(rx.subscribeOn(rx.asapScheduler)),
  flatten: (project, concurrency) => rx.mergeMap(project, concurrency),
  solve: (ms) => rx.mergeMap((item) => later(ms, item), 2),
};

const worker = inlineWorker((ms: number) => later(ms, ms));
const SMALL = { size: 2, queueCapacity: 4 };

const SOLVING = {
  processResult: (_: number, item: Item) => item,
};

const kitOf = (pool: Pool<number, number>, options: object = {}): Kit => ({
  from: (items) => pullFrom(items),
  flatten: (project, concurrency) => mapAsync(project, { concurrency }),
  solve: (ms, isShared) =>
    isShared
      ? solveWith(
          withPayload(pool, (_: Item) => ms),
          { ...SOLVING, ...options },
        )
      : solveWith(
          withPayload(worker, (_: Item) => ms),
          { ...SOLVING, ...SMALL, ...options },
        ),
});

type MakeStep = (kit: Kit, ms: number, k: number) => Step;
const slow: MakeStep = (kit, ms, k) => kit.flatten((item: Item) => later(ms, item), k);
const half = (rest: number): Step => rx.filter(({ id }) => id % 2 === rest);

/** Every step passes each item on exactly once. These also do so before they forward an error. */
const ERROR_SAFE = {
  mapAsync: slow,
  'own pool': (kit, ms) => kit.solve(ms, false),
  'shared pool': (kit, ms) => kit.solve(ms, true),
  'inner pipeline': (kit, ms, k) => kit.flatten((item: Item) => kit.from(() => [item]).pipe(slow(kit, ms, 1)), k),
  share: () => rx.share(),
  retry: () => rx.retry({ delay: (error) => rx.throwError(() => error) }),
  switchMap: () => rx.switchMap((item) => [item]),
  defer: () => (items$) => rx.defer(() => items$),
  observeOn: () => rx.observeOn(rx.asapScheduler),
} satisfies Record<string, MakeStep>;

const DRAIN_SAFE = {
  ...ERROR_SAFE,
  bufferCount: (_kit, _ms, k) => rx.pipe(rx.bufferCount(7 * k), rx.concatAll()),
  delay: (_kit, ms) => rx.delay(ms),
  mergeMap: (_kit, ms, k) => slow(PLAIN, ms, k),
  'two branches': (kit, ms, k) =>
    rx.connect((items$) => rx.merge(items$.pipe(half(0), slow(kit, ms, k)), items$.pipe(half(1)))),
  'two subscribers of a share': (kit, ms, k) => (items$) =>
    rx.defer(() => {
      const shared$ = items$.pipe(rx.share());
      return rx.merge(shared$.pipe(half(0), slow(kit, ms, k)), shared$.pipe(half(1), kit.solve(ms, false)));
    }),
  'a stage for each group': (kit, ms, k) =>
    rx.pipe(
      rx.groupBy(({ id }) => id % k),
      rx.mergeMap(slow(kit, ms, 1)),
    ),
  'a call for each group': (kit, _ms, k) =>
    rx.pipe(
      rx.groupBy(({ id }) => id % k),
      kit.flatten((group$: Items) => group$.pipe(rx.toArray(), rx.concatAll()), k),
    ),
  'calls that wait for the end of their source': (kit, _ms, k) =>
    rx.connect((items$) => {
      const end = rx.lastValueFrom(items$.pipe(rx.count()));
      return items$.pipe(kit.flatten((item: Item) => end.then(() => item), k));
    }),
  'a mergeMap that waits for the end of its source': (_kit, _ms, k) => (items$) =>
    rx.defer(() => {
      const end$ = new rx.AsyncSubject<Item>();
      return items$.pipe(
        rx.tap({ next: (item) => end$.next(item), complete: () => end$.complete() }),
        rx.mergeMap((item) => end$.pipe(rx.map(() => item)), k),
      );
    }),
} satisfies Record<string, MakeStep>;

/** Sends each item through `lap` twice, by a Subject. `lap` calls `again` with each item that it has finished. */
const feedback =
  (lap: (again: (item: Item) => boolean) => Step): Step =>
  (items$) =>
    rx.defer(() => {
      const bus$ = new rx.Subject<Item>();
      const seen = new Set<number>();
      let open = 1;
      const close = () => --open === 0 && bus$.complete();
      const again = (item: Item): boolean => {
        if (seen.has(item.id)) return false;
        seen.add(item.id);
        bus$.next(item);
        close();
        return true;
      };
      const feed$ = items$.pipe(
        rx.tap({ next: (item) => ++open && bus$.next(item), complete: close }),
        rx.ignoreElements(),
      );
      return rx.merge(bus$.pipe(lap(again)), feed$);
    });

const STEPS = {
  ...DRAIN_SAFE,
  // A source that starts late behind a Subject cannot be found by a drain until one of its values has arrived.
  'switchMap from a timer': (_kit, ms) => (items$) => rx.timer(ms).pipe(rx.switchMap(() => items$)),
  'feedback after a stage': (kit, ms) =>
    feedback((again) =>
      rx.pipe(
        kit.solve(ms, true),
        rx.share(),
        slow(kit, ms, 1),
        rx.filter((item) => !again(item)),
      ),
    ),
  'feedback inside a call': (kit, ms, k) =>
    feedback((again) =>
      kit.flatten(
        (item: Item) =>
          rx.of(item, item).pipe(
            kit.solve(ms, true),
            rx.filter((each, at) => at === 0 && !again(each)),
          ),
        k,
      ),
    ),
} satisfies Record<string, MakeStep>;

const stepsOf = (steps: object, maxLength: number) =>
  fc.array(
    fc.record({
      name: fc.constantFrom(...(Object.keys(steps) as (keyof typeof STEPS)[])),
      ms: fc.constantFrom(0, 1, 7),
      k: fc.integer({ min: 1, max: 3 }),
    }),
    { maxLength, size: 'max' },
  );
type Steps = ReturnType<typeof stepsOf> extends fc.Arbitrary<infer S> ? S : never;

const build =
  (kit: Kit, steps: Steps): Step =>
  (source$) =>
    steps.reduce((items$, { name, ms, k }) => items$.pipe(STEPS[name](kit, ms, k)), source$);

const source = fc.record({ count: fc.integer({ min: 0, max: 150 }), isLarge: fc.boolean() });
const itemsOf = ({ count, isLarge }: { count: number; isLarge: boolean }): Item[] =>
  Array.from({ length: count }, (_, id) => (isLarge ? { id, payload: LARGE } : { id }));
const idsOf = (items: readonly Item[]): number[] => items.map(({ id }) => id).sort((a, b) => a - b);
const collectIds = (items$: Items): Promise<number[]> => rx.lastValueFrom(items$.pipe(rx.toArray())).then(idsOf);

const withPool = <R>(work: (pool: Pool<number, number>) => Promise<R>): Promise<R> =>
  inFakeTime(async () => {
    const pool = createPool(worker, SMALL);
    return work(pool).finally(() => pool.close());
  });

test('a pipeline completes with the values of plain RxJS, for each subscriber', () => {
  const subscribers = fc.array(fc.constantFrom(0, 5, 40), { minLength: 1, maxLength: 2 });
  return fc.assert(
    fc.asyncProperty(source, stepsOf(STEPS, 5), subscribers, async (given, steps, delays) => {
      // What a second subscriber gets from a share depends on timing.
      const isCold = steps.every(({ name }) => name !== 'share');
      const run = (kit: Kit) => {
        const items$ = kit.from(() => itemsOf(given)).pipe(build(kit, steps));
        return Promise.all((isCold ? delays : [0]).map((ms) => later(ms, items$).then(collectIds)));
      };
      const expected = await inFakeTime(() => run(PLAIN));
      expect(expected[0]).toHaveLength(given.count);
      expect(await withPool((pool) => run(kitOf(pool)))).toEqual(expected);
    }),
    runs(400),
  );
});

test('a cursor that fails at any point and is retried loses no value', () =>
  fc.assert(
    fc.asyncProperty(source, stepsOf(ERROR_SAFE, 5), fc.nat(150), async (given, steps, failAt) => {
      const items = itemsOf(given);
      const left = [...items];
      let failures = 0;
      function* cursor() {
        while (left.length > 0) {
          if (left.length === 1 + (failAt % items.length) && failures++ === 0) throw new Error('connection lost');
          yield left.shift() as Item;
        }
      }
      const saved = await withPool((pool) => collectIds(pullFrom(cursor).pipe(build(kitOf(pool), steps), rx.retry(1))));
      expect(saved).toEqual(idsOf(items));
    }),
    runs(200),
  ));

test('after a drain at any point, every value that was pulled is saved or reported', () => {
  const drain = fc.record({ at: fc.nat(150), ms: fc.constantFrom(undefined, 0, 3), cancels: fc.boolean() });
  const steps = stepsOf(DRAIN_SAFE, 3);
  return fc.assert(
    fc.asyncProperty(source, steps, steps, drain, async (given, upstream, downstream, { at, ms, cancels }) => {
      const pulled: Item[] = [];
      const reported: Item[] = [];
      let interruptions = 0;
      const onInterrupted = ({ cancelledTasks }: PoolClosedError) => {
        interruptions++;
        reported.push(...(cancelledTasks as Item[]));
      };
      const saved = await withPool((pool) => {
        const kit = kitOf(pool, { onInterrupted });
        const close = () => void pool.close({ waiting: cancels ? 'cancel' : 'finish' });
        function* items() {
          for (const item of itemsOf(given)) {
            pulled.push(item);
            if (item.id === at % given.count) ms === undefined ? close() : void later(ms, 0).then(close);
            yield item;
          }
        }
        const items$ = pullFrom(items).pipe(rx.map(rx.identity), build(kit, upstream), kit.solve(1, true));
        return rx.lastValueFrom(items$.pipe(build(kit, downstream), rx.toArray()));
      });
      expect(idsOf([...saved, ...reported])).toEqual(idsOf(pulled));
      if (saved.length < given.count) expect(interruptions).toBeGreaterThan(0);
      if (!cancels) expect(reported).toEqual([]);
    }),
    runs(800),
  );
});
