import fc from 'fast-check';
import { type FeedScript, feed, type TaskScript, task, type WorldScript, world } from './script.js';

/** A task and its descendants, before they have names. */
interface Nameless {
  readonly failures: number;
  readonly hangs: number;
  readonly rests: number;
  readonly deaf: boolean;
  readonly allowed: number;
  readonly results: number | undefined;
  readonly children: readonly Nameless[];
}

const { nameless } = fc.letrec<{ nameless: Nameless }>((tie) => ({
  nameless: fc.record({
    failures: fc.oneof({ weight: 6, arbitrary: fc.constant(0) }, fc.integer({ min: 1, max: 2 })),
    hangs: fc.oneof({ weight: 9, arbitrary: fc.constant(0) }, fc.integer({ min: 1, max: 2 })),
    rests: fc.oneof({ weight: 9, arbitrary: fc.constant(0) }, fc.integer({ min: 1, max: 2 })),
    deaf: fc.oneof({ weight: 4, arbitrary: fc.constant(false) }, fc.constant(true)),
    allowed: fc.integer({ min: 1, max: 3 }),
    results: fc.oneof({ weight: 2, arbitrary: fc.constant(undefined) }, fc.integer({ min: 0, max: 12 })),
    children: fc.oneof(
      { depthSize: 'small', withCrossShrink: true },
      { weight: 5, arbitrary: fc.constant<Nameless[]>([]) },
      { weight: 1, arbitrary: fc.array(tie('nameless'), { maxLength: 3 }) },
    ),
  }),
}));

/** Names a task. It may hang only if there is a time limit, and only some streams allow several results. */
function named(
  { hangs, results, children, ...rest }: Nameless,
  name: string,
  stream: Pick<FeedScript, 'limit' | 'rerun'>,
): TaskScript {
  return task(name, {
    ...rest,
    hangs: stream.limit === 'limited' ? hangs : 0,
    results: stream.rerun && results,
    children: children.map((child, i) => named(child, `${name}.${i}`, stream)),
  });
}

const arbitraryFeed = (maxTasks: number): fc.Arbitrary<(name: string) => FeedScript> =>
  fc
    .record({
      tasks: fc.array(nameless, { maxLength: maxTasks, size: 'max' }),
      maxUnsettled: fc.integer({ min: 1, max: 20 }),
      resultCapacity: fc.oneof(fc.integer({ min: 1, max: 6 }), fc.constant(1000)),
      maxAttempts: fc.integer({ min: 1, max: 4 }),
      limit: fc.constantFrom('none' as const, 'limited' as const),
      retry: fc.constantFrom('at once' as const, 'later' as const),
      rerun: fc.constantFrom(undefined, 'skip' as const, 'repeat' as const),
      ordered: fc.boolean(),
      consumer: fc.constantFrom('prompt' as const, 'slow' as const),
      mayDrain: fc.boolean(),
      mayCancel: fc.oneof({ weight: 3, arbitrary: fc.constant(false) }, fc.constant(true)),
      cancelsAfter: fc.oneof(
        { weight: 7, arbitrary: fc.constant(Number.POSITIVE_INFINITY) },
        fc.integer({ min: 1, max: 9 }),
      ),
      taskCancels: fc.oneof({ weight: 2, arbitrary: fc.constant(0) }, fc.integer({ min: 1, max: 4 })),
    })
    .map(
      ({ tasks, ...rest }) =>
        (name) =>
          feed(
            tasks.map((each, i) => named(each, `${name}${i}`, rest)),
            rest,
          ),
    );

/** Worlds that are too large to explore completely. */
export const arbitraryWorld: fc.Arbitrary<WorldScript> = fc
  .integer({ min: 1, max: 3 })
  .chain((feeds) =>
    fc.record({
      feeds: fc.array(arbitraryFeed(Math.floor(60 / feeds)), { minLength: feeds, maxLength: feeds }),
      workers: fc.integer({ min: 1, max: 5 }),
      concurrency: fc.oneof(fc.constant(1), fc.integer({ min: 2, max: 3 })),
      batch: fc.constantFrom('auto' as const, 1, 2, 5),
      allowsLongBatches: fc.boolean(),
      mission: feeds === 1 ? fc.boolean() : fc.constant(false),
      coldStart: fc.boolean(),
      spare: fc.integer({ min: 0, max: 2 }),
      timeouts: fc.integer({ min: 0, max: 3 }),
      forced: fc.integer({ min: 0, max: 2 }),
      recycles: fc.integer({ min: 0, max: 3 }),
      leaves: fc.integer({ min: 0, max: 3 }),
      rate: fc.option(fc.record({ limit: fc.integer({ min: 1, max: 5 }), perMs: fc.constantFrom(1, 10) }), {
        nil: undefined,
        freq: 2,
      }),
      moments: fc.integer({ min: 0, max: 9 }),
      newRates: fc.integer({ min: 0, max: 1 }),
      outages: fc.constantFrom(0, 0, 0, 1),
      pauses: fc.integer({ min: 0, max: 2 }),
      losses: fc.integer({ min: 0, max: 2 }),
      running: fc.constantFrom('known' as const, 'unknown' as const),
      lastWords: fc.constantFrom('arrive' as const, 'may be lost' as const),
      echoes: fc.integer({ min: 0, max: 3 }),
      taskMs: fc.constantFrom(0.01, 1, 10),
    }),
  )
  .map(({ feeds, spare, ...rest }) =>
    world(
      feeds.map((make, i) => make('abc'.charAt(i))),
      { ...rest, atFirst: Math.max(0, rest.workers - spare) },
    ),
  );

/** Choices of the next move, one after the other. One in eight may be a mishap. */
export const arbitraryWay: fc.Arbitrary<number[]> = fc.array(fc.nat({ max: 0xffff }), { maxLength: 600, size: 'max' });
