// Combines each place where a pool waits for user code with each shutdown method. The table in the guide on graceful
// shutdown is generated from the waits of `close()` and `drain()`.
import { fileURLToPath } from 'node:url';
import { createPool, mapAsync, type Pool, pullFrom, type SolveOptions, solveWith, workerPool } from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import { identity, type OperatorFunction, Subscription } from 'rxjs';
import { expect, it, vi } from 'vitest';
import { fakeTimeForEach, settle } from '../support/fake-time.js';
import { withTable } from '../support/generated-table.js';
import { counted } from '../support/pipes.js';
import { read, root } from './pages.js';

fakeTimeForEach();

const PAGE = 'docs/guides/graceful-shutdown.md';
const STOP_MS = 5000;
const DEFAULT_GRACE_MS = 250;
const ENDINGS = ['`close()`', '`drain()`', '`terminate()`', 'abort', 'unsubscribe'] as const;
type Ending = (typeof ENDINGS)[number];

/** Either never settles, or settles when the shutdown that it requests has finished. */
type Hang = () => Promise<never>;
interface Place {
  readonly scheduler?: () => AsyncIterable<number>;
  readonly options?: SolveOptions<number, number>;
  readonly solve?: (task: number) => number | Promise<number>;
  readonly hooks?: { setup?: Hang; teardown?: Hang };
  readonly stage?: OperatorFunction<number, unknown>;
  /** Consumes the results of a pool instead of a subscriber. Returns a function that stops consuming. */
  readonly pull?: (pool: Pool<number, number>, options: SolveOptions<number, number>) => () => unknown;
  /** The code runs in a worker, or only after shutdown has been requested. */
  readonly hasNoInside?: true;
}

const PLACES: Record<string, (hang: Hang) => Place> = {
  'a read of the scheduler': (hang) => ({
    async *scheduler() {
      yield 1;
      await hang();
    },
  }),
  '`finally` of the scheduler': (hang) => ({
    hasNoInside: true,
    async *scheduler() {
      try {
        for (;;) yield await new Promise<number>((resolve) => setTimeout(resolve, 50, 1));
      } finally {
        await hang();
      }
    },
  }),
  '`processResult`': (hang) => ({ options: { processResult: hang } }),
  '`onOutcome`': (hang) => ({ options: { onOutcome: hang } }),
  '`deadLetters.next`': (hang) => ({
    solve: (task) => (task === 0 ? JSON.parse('') : new Promise((resolve) => setTimeout(resolve, 20, task))),
    options: { deadLetters: { next: hang } },
  }),
  'a later `mapAsync`': (hang) => ({ stage: mapAsync(hang) }),
  'a loop over the results': (hang) => ({
    pull(pool, options) {
      const results = pullFrom(pullFrom(counted(Infinity)).pipe(solveWith(pool, options)))[Symbol.asyncIterator]();
      results.next().then(hang, () => undefined);
      return () => results.return?.();
    },
  }),
  'the solver': (hang) => ({ solve: hang, hasNoInside: true }),
  '`setup`': (hang) => ({ hooks: { setup: hang }, hasNoInside: true }),
  '`teardown`': (hang) => ({ hooks: { teardown: hang }, hasNoInside: true }),
};

/** Starts a stream. Returns a function that ends it asynchronously, and a cleanup function. */
function start(place: Place, ending: Ending): { end(): Promise<unknown>; terminate(): Promise<void> } | undefined {
  const { scheduler = counted(Infinity), stage = identity, pull } = place;
  const solve = place.solve ?? ((task: number) => new Promise<number>((resolve) => setTimeout(resolve, 20, task)));
  const worker = inlineWorker(solve, place.hooks);
  const aborter = new AbortController();
  const options = { ...place.options, signal: aborter.signal, onInterrupted: () => undefined };
  const poolOptions = { size: 1, queueCapacity: 4, stopTimeout: STOP_MS };
  if (ending === '`drain()`') {
    if (pull) return undefined;
    const pool$ = workerPool({ ...poolOptions, ...options, scheduler, worker });
    const ended = new Promise((resolve) =>
      pool$.pipe(stage).subscribe({ error: resolve, complete: () => resolve(undefined) }),
    );
    return { end: () => Promise.all([pool$.drain(), ended]), terminate: () => pool$.terminate() };
  }
  const pool = createPool(worker, poolOptions);
  const subscription = new Subscription(pull?.(pool, options));
  if (!pull)
    subscription.add(
      pullFrom(scheduler)
        .pipe(solveWith(pool, options), stage)
        .subscribe({ error: () => undefined }),
    );
  const ends = {
    '`close()`': () => pool.close().catch(() => undefined),
    '`terminate()`': () => pool.terminate(),
    abort: () => Promise.all([aborter.abort(), pool.onIdle()]),
    unsubscribe: () => Promise.all([subscription.unsubscribe(), pool.onIdle()]),
  };
  return { end: ends[ending], terminate: () => pool.terminate() };
}

async function cell(placeOf: (hang: Hang) => Place, ending: Ending, isInside: boolean): Promise<string> {
  const warnings = vi.spyOn(process, 'emitWarning').mockImplementation(() => undefined);
  let tookMs: number | undefined;
  let ended: Promise<unknown> | undefined;
  const end = (): Promise<unknown> => {
    const begunAt = Date.now();
    ended ??= run?.end().then(() => (tookMs = Date.now() - begunAt));
    return ended as Promise<unknown>;
  };
  const pause = () => new Promise((resolve) => setTimeout(resolve, 1000));
  const hang = (isInside ? () => pause().then(end) : () => new Promise(() => undefined)) as Hang;
  const run = start(placeOf(hang), ending);
  if (!isInside) setTimeout(end, 1000);
  await vi.advanceTimersByTimeAsync(20_000);
  const [ms, logged] = [tookMs, warnings.mock.calls.join('\n')];
  const warned = warnings.mock.calls.length;
  await settle(run?.terminate());
  warnings.mockRestore();
  if (!run) return '–';
  expect(vi.getTimerCount()).toBe(0);
  expect.soft(warned, `${ending}: ${logged}`).toBeLessThanOrEqual(1);
  if (ms === undefined) {
    expect([ending, warned]).toEqual([expect.stringMatching(/close|drain/), 1]);
    return 'hangs, warns';
  }
  expect(ms).toBeLessThanOrEqual(STOP_MS + 500);
  const shortWait = ms < DEFAULT_GRACE_MS ? 'immediate' : 'gracePeriod';
  return `${ms < 1000 ? shortWait : 'stopTimeout'}${warned ? ', warns' : ''}`;
}

/** The waits at each place, in the order of `ENDINGS`. A dash means that the case is not measured. */
const WAITS: Record<string, readonly string[]> = {
  'a read of the scheduler': ENDINGS.map(() => 'stopTimeout, warns'),
  '`finally` of the scheduler': ENDINGS.map(() => 'stopTimeout, warns'),
  '`processResult`': ['hangs, warns', 'hangs, warns', 'stopTimeout', 'stopTimeout', 'immediate'],
  '`onOutcome`': ['hangs, warns', 'hangs, warns', 'stopTimeout', 'stopTimeout', 'stopTimeout'],
  '`deadLetters.next`': ['hangs, warns', 'hangs, warns', 'stopTimeout', 'stopTimeout', 'immediate'],
  'a later `mapAsync`': ['hangs, warns', 'hangs, warns', 'immediate', 'immediate', 'immediate'],
  'a loop over the results': ['immediate', '–', 'immediate', 'immediate', 'immediate'],
  'the solver': ['hangs, warns', 'hangs, warns', 'gracePeriod', 'stopTimeout', 'stopTimeout'],
  '`setup`': ['hangs, warns', 'hangs, warns', 'gracePeriod', 'immediate', 'immediate'],
  '`teardown`': ['stopTimeout', 'stopTimeout', 'stopTimeout', 'immediate', 'immediate'],
};

/** The rows of the guide, each with the places that it stands for. */
const ROWS: Record<string, readonly string[]> = {
  "The solver, or the worker's `setup` function": ['the solver', '`setup`'],
  'A callback that receives results or failures, such as [`deadLetters`](error-handling.md)': [
    '`processResult`',
    '`onOutcome`',
    '`deadLetters.next`',
  ],
  'A save in `mapAsync`, while other results wait for it': ['a later `mapAsync`'],
  'The generator that supplies your tasks, or its `finally` block': [
    'a read of the scheduler',
    '`finally` of the scheduler',
  ],
  "The worker's `teardown` function": ['`teardown`'],
};

const inWords = (wait: string): string =>
  wait
    .replace(', warns', '')
    .replace('hangs', 'for ever')
    .replace('stopTimeout', `${STOP_MS / 1000} seconds`);

it('every wait for user code either ends or warns, as the guide says', async () => {
  const waits: Record<string, string[]> = {};
  for (const [name, placeOf] of Object.entries(PLACES)) {
    const row: string[] = [];
    for (const ending of ENDINGS) {
      const outside = await cell(placeOf, ending, false);
      if (!placeOf(() => new Promise(() => undefined)).hasNoInside)
        expect.soft(await cell(placeOf, ending, true), `${name}, ${ending}, from inside`).toBe(outside);
      row.push(outside);
    }
    waits[name] = row;
  }
  expect(waits).toEqual(WAITS);

  const rows = [['If this never returns', '`close()` and `drain()` wait']];
  for (const [title, places] of Object.entries(ROWS)) {
    const graceful = new Set(places.flatMap((place) => waits[place]?.slice(0, 2) ?? place).map(inWords));
    rows.push([title, [...graceful].join(' or ')]);
  }
  vi.useRealTimers();
  await expect(withTable(read(PAGE), 'waits', () => rows)).toMatchFileSnapshot(fileURLToPath(new URL(PAGE, root)));
});
