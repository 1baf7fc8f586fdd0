// The loads that RESULTS.md shows. Each takes the number of others that are open or waiting.
import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises';
import { from, groupBy, mergeMap, Observable, Subject } from 'rxjs';
import { endless, endlessRows, listOf, mapAsync, pullFrom, save, solverOf, solveWith, step } from './parts.mjs';
import { timeJobs, timeValues } from './timing.mjs';

const HOUR_MS = 3_600_000;

/** The number of calls that make progress at a time, beside those that wait. */
const FLOWING = 8;

export const PUBLISHED = {
  /** `mapAsync` reads that many generators, such as paged queries, and a writer is the bottleneck. */
  inners(open) {
    const rows$ = pullFrom(listOf(open)).pipe(mapAsync(endlessRows, { concurrency: open }));
    return timeValues(rows$.pipe(save()), { items: 4_000 });
  },

  /** One feed is busy, and that many are quiet, as the sockets of a server are. */
  feeds(quiet) {
    const feeds = [...listOf(quiet, () => new Subject()), pullFrom(endless())];
    const values$ = from(feeds).pipe(mapAsync((feed$) => feed$, { concurrency: feeds.length }));
    return timeValues(values$.pipe(step()), { items: 4_000 });
  },

  /** Each of that many keys has a lane of its own, and a later stage takes the values of all lanes. */
  lanes(keys) {
    const values$ = pullFrom(endless()).pipe(
      groupBy((id) => id % keys),
      mergeMap((lane$) => lane$.pipe(step())),
    );
    return timeValues(values$.pipe(step()), { after: keys, items: 20_000 });
  },

  /** Each worker runs that many generators of 50 rows, which wait for a writer. */
  async generators(slots) {
    const solver = await solverOf('rows', { concurrencyPerWorker: slots });
    const rows$ = pullFrom(endless(() => 50)).pipe(solveWith(solver));
    return timeValues(rows$.pipe(save({ concurrency: 16 })), { after: 2 * slots, items: 8_000 });
  },

  /** That many streams are open and quiet, and the pool gets a call every 25 ms. Nobody watches its status. */
  async idle(open) {
    const echo = await solverOf('echo');
    const streams = listOf(open, () => new Subject().pipe(solveWith(echo)).subscribe());
    const times = await timeJobs(() => sleep(25).then(() => echo.run(0)), { size: 1, items: 50 });
    for (const stream of streams) stream.unsubscribe();
    return times;
  },

  /** That many callers await `waitForCapacity`, as in `Promise.all(rows.map(…))`. */
  async waiters(waiting) {
    const echo = await solverOf('echo', { maxQueue: 4 });
    const answers$ = new Observable((subscriber) => {
      async function keepCalling() {
        for (;;) {
          await echo.waitForCapacity();
          if (subscriber.closed) return;
          subscriber.next(await echo.run(0));
        }
      }
      for (let caller = 0; caller < waiting; caller++) void keepCalling();
    });
    return timeValues(answers$, { items: 2_000 });
  },

  /** That many calls have failed and wait for a retry that is never due, while other values pass them. */
  retry(waiting) {
    const write = (id) => (id < waiting ? Promise.reject(new Error('unavailable')) : nextTurn(id));
    const options = { concurrency: waiting + FLOWING, retry: { count: 1, delay: HOUR_MS } };
    return timeValues(pullFrom(endless()).pipe(mapAsync(write, options), step()), { after: 1_000, items: 20_000 });
  },

  /** That many calls wait for the rate. They start in order, so each value passes through the whole queue. */
  rate(waiting) {
    const options = { concurrency: waiting + FLOWING, rate: { limit: FLOWING, interval: 1 } };
    return timeValues(pullFrom(endless()).pipe(save(options), step()), { after: waiting, items: 8_000 });
  },
};
