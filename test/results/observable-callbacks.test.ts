import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { createPool, mapAsync, pullFrom, saveWith, solveWith, withPayload, workerPool } from 'rearguard';
import { fileJournal } from 'rearguard/journal';
import { inlineWorker } from 'rearguard/testing';
import {
  concatMap,
  EMPTY,
  finalize,
  map,
  noop,
  type Observable,
  type OperatorFunction,
  of,
  Subject,
  tap,
  timer,
} from 'rxjs';
import { fromFetch } from 'rxjs/fetch';
import { describe, expect, it, onTestFinished } from 'vitest';
import { inVirtualTime, wait } from '../support/fake-time.js';
import { folder, saving } from '../support/journaled.js';
import { all, anyWorker, echoes } from '../support/pools.js';

const options = { scheduler: [1, 2, 3], worker: inlineWorker((n: number) => n), size: 1 };
const newJournal = () => fileJournal(join(folder(), 'job.journal'), { id: JSON.stringify, replay: 'none' });

describe('an Observable from processResult', () => {
  it.each(['without', 'with'])('gives its last value, or undefined, %s a journal', async (mode) => {
    const journal = mode === 'with' ? newJournal() : undefined;
    const pool$ = workerPool({ ...options, journal, processResult: (n) => (n === 2 ? EMPTY : of(0, -n)) });
    expect(await all(pool$.pipe(saving()))).toEqual([-1, undefined, -3]);
  });

  it.each([
    { processConcurrency: 1, ordered: false, results: [1, 2, 3] },
    { processConcurrency: 3, ordered: false, results: [3, 2, 1] },
    { processConcurrency: 3, ordered: true, results: [1, 2, 3] },
  ])('obeys processConcurrency $processConcurrency and ordered $ordered', ({ results, ...limits }) =>
    inVirtualTime(async () => {
      const processResult = (n: number) => timer(600 / n).pipe(map(() => n));
      expect(await all(workerPool({ ...options, ...limits, processResult }))).toEqual(results);
    }),
  );

  it('gives its last value although its teardown throws', async () => {
    const release = () => {
      throw new Error('the connection is closed');
    };
    const processResult = (n: number) =>
      timer(0).pipe(
        map(() => n),
        finalize(release),
      );
    expect(await all(workerPool({ ...options, processResult }))).toEqual([1, 2, 3]);
  });

  it('saves each row once with fromFetch and a journal, although the server refuses one in the middle', async () => {
    const saved: unknown[] = [];
    let capacity = 10;
    const server = createServer(async (request, response) => {
      const row = await json(request);
      if (saved.length < capacity) saved.push(row);
      else response.statusCode = 507;
      response.setHeader('connection', 'close').end();
    });
    await once(server.listen(0, '127.0.0.1'), 'listening');
    onTestFinished(() => server[Symbol.asyncDispose]());
    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
    const selector = (reply: Response) => (reply.ok ? reply.text() : Promise.reject(new Error(reply.statusText)));
    const job$ = workerPool({
      scheduler: echoes(20),
      worker: anyWorker,
      size: 1,
      journal: newJournal(),
      processResult: (row) => fromFetch(url, { method: 'POST', body: JSON.stringify(row), selector }),
    }).pipe(saving());
    await expect(all(job$)).rejects.toThrow('Insufficient Storage');
    capacity = Infinity;
    expect(await all(job$)).toHaveLength(10);
    expect(saved).toEqual([...Array(20).keys()]);
  });
});

it.each([
  ['processResult', false],
  ['onOutcome', true],
])('after an abort, the Observable of %s is still subscribed to: %s', (name, isSubscribed) =>
  inVirtualTime(async () => {
    const reply$ = new Subject();
    const controller = new AbortController();
    const job = all(workerPool({ ...options, signal: controller.signal, [name]: () => reply$ }));
    await wait(100);
    expect(reply$.observed).toBe(true);
    controller.abort(new Error('enough'));
    await expect(job).rejects.toThrow('enough');
    expect(reply$.observed).toBe(isSubscribed);
  }),
);

it('an async retry.delay can decide against a retry, which shouldRetry cannot', async () => {
  const worker = inlineWorker((_: number) => Promise.reject(new Error('gone')));
  await expect(
    all(workerPool({ ...options, worker, retry: { delay: (error) => Promise.reject(error) } })),
  ).rejects.toMatchObject({ attempts: 1, cause: { message: 'gone' } });
  const shouldRetry = () => Promise.reject(new Error('unheard')) as never;
  await expect(all(workerPool({ ...options, worker, retry: { count: 1, shouldRetry } }))).rejects.toMatchObject({
    option: 'retry.shouldRetry',
  });
});

it('a row with a field named lift is no Observable', async () => {
  expect(await all(workerPool({ ...options, scheduler: [1], processResult: (lift) => ({ lift }) }))).toEqual([
    { lift: 1 },
  ]);
});

const refuse = (): never => {
  throw new Error('private');
};

it.each<[string, () => object]>([
  ['a proxy that refuses to be examined', () => new Proxy({}, { has: refuse, getPrototypeOf: refuse })],
  [
    'a proxy that claims every method',
    () => new Proxy({}, { has: () => true, get: (_, name) => name !== 'then' && refuse }),
  ],
  ['a store with a field named lift', () => ({ lift: 1.4, subscribe: refuse })],
])('%s is no Observable', async (_, create) => {
  const row = create();
  for (const processResult of [() => row, async () => row]) {
    const [result] = await all(workerPool({ ...options, scheduler: [1], processResult }));
    expect(result === row).toBe(true);
  }
});

it('the error for an async key or payload names that option', async () => {
  const later = (async () => 1) as never;
  await expect(all(workerPool({ ...options, key: later }))).rejects.toMatchObject({ option: 'key' });
  await expect(
    all(workerPool({ ...options, worker: withPayload<number, number, number>(options.worker, later) })),
  ).rejects.toMatchObject({ cause: { option: 'payload' } });
});

describe.each(['processResult', 'deadLetters', 'onOutcome'])('a pool in the Observable from %s', (callback) => {
  const PARTS = [...Array(20).keys()];
  const worker = inlineWorker((n: number) => (callback === 'deadLetters' ? Promise.reject(new Error('bad')) : n));

  /** Runs a job of one task, whose callback saves its parts through a pool. That pool is closed at `closeAt`. */
  async function run(journal: ReturnType<typeof newJournal> | undefined, closeAt?: number) {
    const pool = createPool(options.worker, { size: 1, queueCapacity: 2 });
    const saved: number[] = [];
    const saveParts = () =>
      pullFrom(PARTS).pipe(
        solveWith(pool),
        tap((part) => saved.push(part) === closeAt && void pool.close()),
      );
    const job$ = workerPool({ scheduler: [1], worker, size: 1, journal, onInterrupted() {}, [callback]: saveParts });
    const error = await job$
      .pipe(saving())
      .forEach(String)
      .catch((thrown: unknown) => thrown);
    await pool.close();
    return { saved, error };
  }

  it('fails the job if a shutdown cuts it short, although the job has onInterrupted', async () => {
    expect((await run(undefined, 5)).error).toMatchObject({ code: 'REARGUARD_POOL_CLOSED_ERROR' });
  });

  it('runs again after that, if the job has a journal', async () => {
    const journal = fileJournal(join(folder(), 'job.journal'), { id: String, duplicateIds: 'error', replay: 'none' });
    await run(journal, 5);
    expect(await run(journal)).toEqual({ saved: PARTS, error: undefined });
    expect((await run(journal)).saved).toEqual([]);
  });
});

describe('an inner workerPool that is drained', () => {
  const PARTS = [...Array(20).keys()];
  type Nesting = (
    settings: typeof options & { journal: ReturnType<typeof newJournal> },
    saveParts: () => Observable<number>,
  ) => Observable<unknown>;

  const inCallback: Nesting = (settings, processResult) => workerPool({ ...settings, processResult }).pipe(saving());
  const inCall =
    (inner: (saveParts: () => Observable<number>) => OperatorFunction<number, number>): Nesting =>
    (settings, saveParts) =>
      workerPool(settings).pipe(saveWith((n) => of(n).pipe(inner(saveParts))));
  const rethrow = (reason: unknown): never => {
    throw reason;
  };

  it.each<[string, Nesting, (reason: unknown) => void, number[]]>([
    ['loses its rest in processResult', inCallback, noop, []],
    ['runs again in processResult if its onInterrupted throws', inCallback, rethrow, PARTS],
    [
      'runs again if saveWith returns it',
      (settings, saveParts) => workerPool(settings).pipe(saveWith(saveParts)),
      noop,
      PARTS,
    ],
    ['loses its rest in a mapAsync within a call', inCall((saveParts) => mapAsync(saveParts)), noop, []],
    ['runs again in a concatMap within a call', inCall((saveParts) => concatMap(saveParts)), noop, PARTS],
  ])('%s', async (_, nest, onInterrupted, savedWhenResumed) => {
    const journal = fileJournal(join(folder(), 'job.journal'), { id: String, duplicateIds: 'error', replay: 'none' });
    async function run(drainAt?: number): Promise<number[]> {
      const saved: number[] = [];
      function saveParts(): Observable<number> {
        const parts$ = workerPool({ ...options, scheduler: PARTS, queueCapacity: 2, onInterrupted });
        return parts$.pipe(tap((part) => saved.push(part) === drainAt && void parts$.drain()));
      }
      await nest({ ...options, scheduler: [1], journal }, saveParts)
        .forEach(noop)
        .catch(noop);
      return saved;
    }
    expect((await run(5)).length).toBeLessThan(PARTS.length);
    expect(await run()).toEqual(savedWhenResumed);
  });
});
