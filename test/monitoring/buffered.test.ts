import * as fc from 'fast-check';
import { createPool, mapAsync, type Pool, pullFrom, solveWith } from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import { concatMap, tap } from 'rxjs';
import { describe, expect, it } from 'vitest';
import { fakeTimeForEach, pass, passUntil, wait } from '../support/fake-time.js';
import { all } from '../support/pools.js';
import { runs } from '../support/property-runs.js';

fakeTimeForEach();

const worker = inlineWorker(async (ms: number) => {
  await wait(ms);
  return ms;
});

interface Job {
  readonly pool: Pool<number, number>;
  readonly tasks: number[];
  readonly ordered: boolean;
  /** Counts a result that has left the pool. */
  take(): void;
  save(): Promise<void>;
}

const results = ({ pool, tasks, ordered }: Job, options = {}) =>
  pullFrom(tasks).pipe(solveWith(pool, { ordered, ...options }));

/** RxJS types the result of `pipe` as a plain Observable. */
const asIterable = (results$: unknown) => results$ as AsyncIterable<number>;

const takeAndSave = (job: Job) => (): Promise<void> => {
  job.take();
  return job.save();
};

const SLOW_CONSUMERS = Object.entries<(job: Job) => Promise<unknown>>({
  mapAsync: (job) => all(results(job).pipe(mapAsync(takeAndSave(job)))),
  'for await': async (job) => {
    for await (const _ of asIterable(results(job))) await takeAndSave(job)();
  },
  processResult: (job) => results(job, { processResult: job.save }).forEach(job.take),
  onOutcome: (job) => results(job, { onOutcome: job.save }).forEach(job.take),
});
const CONSUMERS: typeof SLOW_CONSUMERS = [
  ...SLOW_CONSUMERS,
  ['a subscriber', (job) => results(job).forEach(job.take)],
  ['concatMap', (job) => all(results(job).pipe(tap(job.take), concatMap(job.save)))],
];

const jobs = fc.record({
  tasks: fc.array(fc.nat(20), { maxLength: 60, size: 'max' }),
  ordered: fc.boolean(),
  saveMs: fc.nat(30),
  size: fc.integer({ min: 1, max: 4 }),
  queueCapacity: fc.constantFrom(1, 40, undefined),
});

describe('status.buffered', () => {
  it.each(CONSUMERS)('is the results finished minus the results taken by %s', (_, consume) =>
    fc.assert(
      fc.asyncProperty(jobs, async ({ tasks, ordered, saveMs, ...options }) => {
        const pool = createPool(worker, options);
        let taken = 0;
        const job = consume({ pool, tasks, ordered, take: () => taken++, save: () => wait(saveMs) });
        while (taken < tasks.length) {
          await pass(7);
          expect(pool.status.buffered).toBe(pool.status.done - taken);
        }
        await passUntil(job.then(() => pool.close()));
      }),
      runs(100),
    ),
  );

  it.each([10, 5_000])('forgets the results of a loop that has left a generator of %i', async (count) => {
    const pool = createPool(
      inlineWorker(function* (length: number) {
        yield* Array(length).keys();
      }),
    );
    const loop = asIterable(pullFrom([count]).pipe(solveWith(pool)))[Symbol.asyncIterator]();
    await passUntil(loop.next());
    await pass(100);
    expect(pool.status.buffered).toBeGreaterThanOrEqual(9);
    await passUntil(Promise.resolve(loop.return?.()));
    expect(pool.status.buffered).toBe(0);
    await passUntil(pool.close());
  });

  it('forgets the results of a loop that has left while onOutcome still answers a cancelled task', async () => {
    const pool = createPool(worker, { size: 1 });
    const results$ = pullFrom([1, 1, 1, 1_000]).pipe(
      solveWith(pool, { onOutcome: ({ status }) => status === 'cancelled' && wait(1_000) }),
    );
    const loop = asIterable(results$)[Symbol.asyncIterator]();
    await passUntil(loop.next());
    await pass(100);
    expect(pool.status.buffered).toBe(2);
    const left = loop.return?.();
    await pass(100);
    expect(pool.status.buffered).toBe(0);
    await passUntil(Promise.all([left, pool.close()]));
  });
});

describe('status.waitingForConsumer', () => {
  const observe = async (consume: (job: Job) => Promise<unknown>, tasks: number[], saveMs: number) => {
    const pool = createPool(worker, { size: 2, queueCapacity: 10 });
    const job = consume({ pool, tasks, ordered: true, take() {}, save: () => wait(saveMs) });
    await pass(500);
    const { status } = pool;
    await passUntil(job.then(() => pool.close()));
    return status;
  };

  it.each(SLOW_CONSUMERS)('tells a slow %s from a slow task', async (_, consume) => {
    const tasks = Array(30).fill(1);
    expect(await observe(consume, tasks, 1_000)).toMatchObject({ waitingForConsumer: true, buffered: 12 });
    expect(await observe(consume, [1_000, ...tasks], 1)).toMatchObject({ waitingForConsumer: false, buffered: 11 });
  });
});
