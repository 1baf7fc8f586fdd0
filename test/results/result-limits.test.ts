import { join } from 'node:path';
import { PassThrough, Readable } from 'node:stream';
import { type CreatePoolOptions, createPool, mapAsync, pullFrom, solveWith, workerPool } from 'rearguard';
import { fileJournal } from 'rearguard/journal';
import { inlineWorker } from 'rearguard/testing';
import { filter, lastValueFrom, map, Subject, tap, toArray } from 'rxjs';
import { beforeEach, describe, expect, it, vi } from 'vitest';
import { folder } from '../support/journaled.js';
import { collect, counted, fakeTimeForEach, settle, stuck } from '../support/pipes.js';
import { latest, workerCount } from '../support/pools.js';
import { iterateOn } from '../support/solve-on.js';
import { useByteLimits } from '../support/stream-tuning.js';
import { wait } from '../support/virtual-pool.js';
import { waitUntil } from '../support/wait-for.js';
import { spyOnWarnings } from '../support/warnings.js';

fakeTimeForEach();

describe('buffered results are bounded by their size in bytes', () => {
  const COUNT = 300;
  const RESULT = 'x'.repeat(10_000);
  beforeEach(() => useByteLimits({ results: 20 * RESULT.length }));

  it.each([
    ['of single tasks', 1, false],
    ['of single tasks, in order', 1, true],
    ['of generators', 100, false],
    ['of generators, in order', 100, true],
  ])('%s', async (_, parts, ordered) => {
    let made = 0;
    const make = () => `${++made}${RESULT}`;
    function* several() {
      for (let n = 0; n < parts; n++) yield make();
    }
    const pool = createPool(
      inlineWorker<number, string>(() => (parts > 1 ? several() : make())),
      { size: 2 },
    );
    const results = iterateOn(pool, counted(COUNT / parts), { ordered });
    await settle(results.next());
    expect(made).toBeGreaterThanOrEqual(20);
    expect(made).toBeLessThanOrEqual(32);
    const rest = collect(pullFrom(results));
    await settle();
    expect([rest.values.length, rest.ending]).toEqual([COUNT - 1, 'complete']);
    await settle(pool.close());
  });

  it.each([1, 100])('behind a slow task that is next in order, %i for each task', async (parts) => {
    let made = 0;
    const first = stuck<string>();
    const make = () => `${++made}${RESULT}`;
    async function* several(n: number) {
      if (n === 0) await first.pass('');
      for (let part = 0; part < parts; part++) yield make();
    }
    const worker = inlineWorker((n: number) => (parts > 1 ? several(n) : n === 0 ? first.pass(RESULT) : make()));
    const run = collect(workerPool({ scheduler: counted(COUNT / parts), worker, size: 2, ordered: true }));
    await settle();
    expect(made).toBeLessThanOrEqual(32);
    first.release();
    await settle();
    expect(run.values).toHaveLength(COUNT);
  });

  it.each([false, true])('if tasks were reclaimed from the workers; ordered: %s', async (ordered) => {
    let made = 0;
    const worker = inlineWorker<number, unknown>((n) => (n < 2000 ? 0 : wait(5).then(() => `${++made}${RESULT}`)));
    const end = stuck<unknown>();
    const large = filter((result) => result !== 0);
    const run = collect(
      workerPool({ scheduler: counted(2000 + COUNT), worker, size: 2, ordered }).pipe(large, mapAsync(end.pass)),
    );
    await settle();
    expect(made).toBeLessThan(70);
    end.release();
    await settle();
    expect([run.values.length, run.ending]).toEqual([COUNT, 'complete']);
  });

  it('and so are the tasks that they become in the next pool', async () => {
    const large = new Uint8Array(8 * 2 ** 20);
    const source = counted(COUNT);
    const stage = solveWith(inlineWorker(stuck().pass), { size: 1 });
    const run = pullFrom(source)
      .pipe(
        map(() => large),
        stage,
      )
      .subscribe();
    await settle();
    expect(source.pulled).toBeLessThan(12);
    run.unsubscribe();
    await settle();
  });
});

describe('a task that waits for its consumer', () => {
  type Task = { rows: number } | number;
  function rowsPool(options: CreatePoolOptions = {}) {
    const running = new Map<number, number>();
    const seen = { mostInWorker: 0 };
    function* rows(count: number, workerId: number) {
      running.set(workerId, (running.get(workerId) ?? 0) + 1);
      for (let row = 0; row < count; row++) yield row;
      running.set(workerId, (running.get(workerId) ?? 0) - 1);
    }
    const worker = inlineWorker((task: Task, { workerId }) => {
      seen.mostInWorker = Math.max(seen.mostInWorker, (running.get(workerId) ?? 0) + 1);
      return typeof task === 'number' ? 2 * task : rows(task.rows, workerId);
    });
    const pool = createPool(worker, { size: 2, queueCapacity: 8, ...options });
    const warnings = spyOnWarnings();
    /** Begins a stream of rows, and reads only its first. */
    const download = async () => {
      const results = iterateOn(pool, [{ rows: 1000 }]);
      await settle(results.next());
      return results;
    };
    return { pool, seen, warnings, download };
  }

  it.each([{}, { concurrencyPerWorker: 2 }, { size: { min: 0, max: 2 } }, { recycle: { maxTasks: 50 } }])(
    'does not stop a later stage on the same pool, with %j',
    async (options: CreatePoolOptions) => {
      const { pool, seen, warnings } = rowsPool(options);
      let most = 0;
      const files = Array(12).fill({ rows: 60 });
      const stages$ = pullFrom(files).pipe(solveWith(pool), solveWith(pool));
      const run = collect(stages$.pipe(tap(() => (most = Math.max(most, workerCount(pool))))));
      await settle();
      expect([run.values.length, run.ending]).toEqual([720, 'complete']);
      expect(seen.mostInWorker).toBeLessThanOrEqual(options.concurrencyPerWorker ?? 1);
      expect(most).toBeLessThanOrEqual(options.recycle ? 8 : 4);
      expect(warnings).not.toHaveBeenCalled();
      await settle(pool.close());
    },
  );

  it('gets a spare worker only when another task needs one, and only for as long as it waits', async () => {
    const { pool, download } = rowsPool();
    const downloads = [await download(), await download()];
    expect(workerCount(pool)).toBe(2);
    const answer = pool.run(21).then((value) => [value, workerCount(pool)]);
    await settle();
    expect(await answer).toEqual([42, 3]);
    for (const each of downloads) await settle(each.return?.());
    expect(workerCount(pool)).toBe(2);
    await settle(pool.close());
    expect(vi.getTimerCount()).toBe(0);
  });

  it('is reported immediately if it blocks the pool and all 16 spare workers', async () => {
    const { pool, warnings, download } = rowsPool({ size: 1 });
    const downloads = [];
    while (downloads.length < 1 + 16) downloads.push(await download());
    expect(warnings).not.toHaveBeenCalled();
    const answers = [pool.run(1), pool.run(2)];
    await vi.advanceTimersByTimeAsync(0);
    expect(warnings).toHaveBeenCalledOnce();
    expect(String(warnings.mock.calls[0]?.[0])).toMatch(/stream \d with the task { rows: 1000 }.*increase size/);
    await settle(downloads[0]?.return?.());
    expect(await Promise.all(answers)).toEqual([2, 4]);
    await settle(pool.terminate());
  });
});

it('a cycle through a stream does not deadlock', async () => {
  let count = 0;
  const found$ = new Subject<number>();
  const stream = Readable.from(pullFrom(found$)).pipe(new PassThrough({ objectMode: true }));
  const run = pullFrom(stream).subscribe((n) => {
    count++;
    if (n > 11) return;
    found$.next(n + 1);
    found$.next(n + 1);
  });
  await waitUntil(() => found$.observed);
  found$.next(0);
  await waitUntil(() => vi.advanceTimersByTime(1000) && count === 2 ** 13 - 1);
  run.unsubscribe();
});

it('a journal keeps the results that wait in a pause or in the next stage for the next run', async () => {
  vi.useRealTimers();
  const path = join(folder(), 'job.journal');
  let solved = 0;
  const worker = inlineWorker((n: number) => (++solved ? n : 0));
  const job = () =>
    workerPool({ scheduler: [...counted(100)], worker, size: 1, journal: fileJournal(path, { id: String }) });
  const first$ = job();
  const emitted: number[] = [];
  const run = collect(
    first$.pipe(
      tap((n) => emitted.push(n)),
      mapAsync(stuck().pass),
    ),
  );
  await waitUntil(() => solved === 100 && emitted.length > 0);
  await first$.terminate();
  expect([run.ending, emitted.length]).toEqual([expect.anything(), 1]);
  const rest = await lastValueFrom(job().pipe(toArray()));
  expect(rest.sort((a, b) => a - b)).toEqual([...counted(100)]);
});

it('a journal replays large results only as fast as they are consumed', async () => {
  useByteLimits({ results: 1_000_000 });
  vi.useRealTimers();
  const path = join(folder(), 'job.journal');
  const worker = inlineWorker((n: number) => `${n}`.padEnd(100_000));
  const options = { scheduler: [...counted(100)], worker, size: 1 };
  await lastValueFrom(workerPool({ ...options, journal: fileJournal(path, { id: String }) }));
  const pool$ = workerPool({
    ...options,
    journal: fileJournal(path, { id: String, replay: 'results' }),
  });
  let mostAhead = 0;
  const slowly = mapAsync((_, { index }) => {
    mostAhead = Math.max(mostAhead, latest(pool$.status$).done - index);
    return new Promise((resolve) => setTimeout(resolve, 1));
  });
  expect(await lastValueFrom(pool$.pipe(slowly, toArray()))).toHaveLength(100);
  expect(mostAhead).toBeLessThan(45);
});
