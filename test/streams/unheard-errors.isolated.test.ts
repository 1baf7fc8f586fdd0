// An error that nobody hears sets the exit code. A late error of another file would too, so this file has its own process.
import { mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { createPool, drainOnSignals, mapAsync, pullFrom, saveWith, solveWith, workerPool } from 'rearguard';
import { report } from 'rearguard/report';
import { inlineWorker } from 'rearguard/testing';
import {
  catchError,
  defer,
  EMPTY,
  filter,
  identity,
  map,
  NEVER,
  noop,
  type Observable,
  type OperatorFunction,
  pipe,
  retry,
  startWith,
  take,
} from 'rxjs';
import { describe, expect, it } from 'vitest';
import { fakeTimeForEach, pass, passUntil, settle, wait } from '../support/fake-time.js';
import { collect } from '../support/pipes.js';
import { temporaryFolder } from '../support/programs.js';
import { emitSignal } from '../support/signals.js';
import { reportsUnhandled } from '../support/unhandled.js';
import { warnings } from '../support/warnings.js';

fakeTimeForEach();

const throws = (message: string) => (): never => {
  throw new Error(message);
};
const broken = throws('broken');
const setsExitCode = (code: string, text = 'broken') => [
  expect.stringMatching(`^Rearguard has set the exit code to 1\\. .*${text}`),
  expect.objectContaining({ code }),
];
const onlyWarns = (code: string) => [expect.not.stringContaining('exit code'), expect.objectContaining({ code })];

const ROWS = [...Array(20).keys()];
const SMALL = { size: 1, queueCapacity: 4 };
const solve = (row: number): Promise<number> => wait(10).then(() => row);
const echo = inlineWorker(solve);
const failing = inlineWorker<number, number>(() => wait(10).then(throws('received')));
const unflushed = inlineWorker(solve, { teardown: broken });

/** A source that has pushed more rows than a pool takes. */
const pushed$ = NEVER.pipe(startWith(...ROWS));

const onOutcome = ({ status }: { status: string }): unknown => status === 'cancelled' && broken();

function* cursor(): Generator<number> {
  try {
    for (;;) yield 1;
  } finally {
    broken();
  }
}

async function* slowCursor(): AsyncGenerator<number> {
  try {
    for (;;) yield await solve(1);
  } finally {
    await wait(1_000).then(broken);
  }
}

/** Runs a job and its cleanup, and returns how the job has ended. */
async function endOf(job$: Observable<unknown>): Promise<unknown> {
  const run = collect(job$);
  await settle();
  return run.ending;
}

/** Jobs that have an error after their subscriber has left. */
describe.each<[string, string, (worker: typeof echo) => Observable<number>]>([
  [
    'a failed teardown',
    'REARGUARD_UNREPORTED_ERROR',
    (worker) => workerPool({ scheduler: ROWS, worker: unflushed, ...SMALL }).pipe(solveWith(worker, SMALL)),
  ],
  [
    "a scheduler's failed cleanup",
    'REARGUARD_SCHEDULER_CLEANUP_FAILED',
    (worker) => workerPool({ scheduler: cursor, worker, ...SMALL }),
  ],
  [
    "a scheduler's slow and failed cleanup",
    'REARGUARD_SCHEDULER_CLEANUP_FAILED',
    (worker) => workerPool({ scheduler: slowCursor, worker, ...SMALL }),
  ],
  [
    'a failed cleanup behind pullFrom',
    'REARGUARD_SCHEDULER_CLEANUP_FAILED',
    (worker) => pullFrom(cursor).pipe(solveWith(worker, SMALL)),
  ],
  [
    'a failed cleanup behind pullFrom and operators',
    'REARGUARD_SCHEDULER_CLEANUP_FAILED',
    (worker) => pullFrom(slowCursor).pipe(filter(Boolean), mapAsync(solve), map(Number), solveWith(worker, SMALL)),
  ],
  [
    'an onOutcome that throws',
    'REARGUARD_CALLBACK_THREW',
    // A stage with `onOutcome` does not fail with its tasks, so the worker gets a stage of its own.
    (worker) => workerPool({ scheduler: ROWS, worker: echo, ...SMALL, onOutcome }).pipe(solveWith(worker, SMALL)),
  ],
  [
    'an onDropped that throws',
    'REARGUARD_CALLBACK_THREW',
    (worker) => pullFrom(pushed$, { onDropped: broken }).pipe(solveWith(worker, SMALL)),
  ],
  [
    'an onDropped that throws behind an operator',
    'REARGUARD_CALLBACK_THREW',
    (worker) => pullFrom(pushed$, { onDropped: broken }).pipe(map(Number), solveWith(worker, SMALL)),
  ],
])('%s', (_, code, job) => {
  it('sets the exit code after take', async () => {
    const warned = warnings();
    expect(await endOf(job(echo).pipe(take(2)))).toBe('complete');
    expect([process.exitCode, warned[0]]).toEqual([1, setsExitCode(code)]);
  });

  it("leaves the program's own exit code", async () => {
    const warned = warnings();
    process.exitCode = 7;
    await endOf(job(echo).pipe(take(2)));
    expect([process.exitCode, warned[0]]).toEqual([7, onlyWarns(code)]);
  });

  it.each<[string, typeof echo, OperatorFunction<number, unknown>]>([
    ['a task', failing, identity],
    ['a save', echo, saveWith(throws('received'))],
    ['an operator', echo, map(throws('received'))],
    ['an operator behind a further step', echo, pipe(mapAsync(solve), map(throws('received')))],
  ])('only warns if the program gets the error of %s', async (_, worker, step) => {
    const warned = warnings();
    expect(String(await endOf(job(worker).pipe(step)))).toContain('received');
    expect([process.exitCode, warned[0]]).toEqual([undefined, onlyWarns(code)]);
  });

  it('only warns if catchError has taken the error of a task', async () => {
    const warned = warnings();
    expect(await endOf(job(failing).pipe(catchError(() => EMPTY)))).toBe('complete');
    expect([process.exitCode, warned[0]]).toEqual([undefined, onlyWarns(code)]);
  });
});

describe("a scheduler's failed cleanup", () => {
  it('leaves no exit code to a job that succeeds when it is tried again', async () => {
    const warned = warnings();
    const attempts = [
      { scheduler: slowCursor, worker: failing },
      { scheduler: () => ROWS, worker: echo },
    ].map((options) => workerPool<number, number>({ ...options, ...SMALL }));
    expect(await endOf(defer(() => attempts.shift() ?? EMPTY).pipe(retry(1)))).toBe('complete');
    expect([process.exitCode, warned]).toEqual([undefined, [onlyWarns('REARGUARD_SCHEDULER_CLEANUP_FAILED')]]);
  });

  it('sets the exit code although another pipeline has failed', async () => {
    warnings();
    collect(workerPool({ scheduler: ROWS, worker: failing, ...SMALL }));
    await endOf(pullFrom(slowCursor).pipe(take(2)));
    expect(process.exitCode).toBe(1);
  });

  it('sets no exit code if onUnhandledError of RxJS gets it', async () => {
    const unhandled = reportsUnhandled();
    await endOf(pullFrom(cursor).pipe(take(2)));
    expect([String(await unhandled(1)), process.exitCode]).toEqual([expect.stringContaining('broken'), undefined]);
  });
});

describe('a report that cannot be written at the end', () => {
  it.each([
    ['sets the exit code', echo, 1, setsExitCode('REARGUARD_REPORT_NOT_WRITTEN', 'ENOENT')],
    ['only warns if the job has failed', failing, undefined, onlyWarns('REARGUARD_REPORT_NOT_WRITTEN')],
  ])('%s', async (_, worker, exitCode, warning) => {
    const warned = warnings();
    const folder = join(temporaryFolder(), 'out');
    mkdirSync(folder);
    const job$ = workerPool({ scheduler: ROWS, worker, ...SMALL });
    report(job$, join(folder, 'run.html'));
    rmSync(folder, { recursive: true });
    await endOf(job$);
    expect([process.exitCode, warned]).toEqual([exitCode, [warning]]);
  });
});

describe('terminate() of a subscribed workerPool', () => {
  it.each([
    ['sets the exit code if a teardown fails', unflushed, 1, [setsExitCode('REARGUARD_UNREPORTED_ERROR')]],
    ['is otherwise quiet', echo, undefined, []],
  ])('%s', async (_, worker, exitCode, expected) => {
    const warned = warnings();
    const job$ = workerPool({ scheduler: NEVER.pipe(startWith(1)), worker, ...SMALL });
    const run = collect(job$);
    await pass(100);
    await settle(job$.terminate());
    expect(run.ending).toMatchObject({ name: 'AbortError' });
    expect([process.exitCode, warned]).toEqual([exitCode, expected]);
  });
});

describe('the failed teardown of a createPool', () => {
  async function usedPool() {
    const pool = createPool(unflushed, SMALL);
    drainOnSignals(pool);
    await passUntil(pool.run(1));
    return { pool, warned: warnings() };
  }

  it('is shown after a signal, whose exit code stays', async () => {
    const { pool, warned } = await usedPool();
    emitSignal('SIGTERM');
    await settle();
    expect([process.exitCode, warned]).toEqual([143, [onlyWarns('REARGUARD_UNREPORTED_ERROR')]]);
    expect(warned[0]?.[0]).toContain('broken');
    await expect(passUntil(pool.close())).rejects.toMatchObject({ name: 'TeardownError' });
  });

  it('sets the exit code after terminate()', async () => {
    const { pool, warned } = await usedPool();
    await settle(pool.terminate());
    expect([process.exitCode, warned]).toEqual([1, [setsExitCode('REARGUARD_UNREPORTED_ERROR')]]);
  });

  it('sets the exit code if terminate() has failed a job', async () => {
    const { pool, warned } = await usedPool();
    const run = collect(NEVER.pipe(solveWith(pool)));
    await settle(pool.terminate());
    expect(run.ending).toMatchObject({ name: 'AbortError' });
    expect([process.exitCode, warned]).toEqual([1, [setsExitCode('REARGUARD_UNREPORTED_ERROR')]]);
  });

  it('sets the exit code if terminate() has failed a call', async () => {
    const { pool } = await usedPool();
    const call = pool.run(2).catch(identity);
    await pass(1);
    await settle(pool.terminate());
    expect([await call, process.exitCode]).toMatchObject([{ name: 'AbortError' }, 1]);
  });

  it.each([
    ['without a signal', noop, undefined],
    ['after a signal', () => emitSignal('SIGTERM'), 143],
  ])('is left to a close() that waits for it, %s', async (_, stop, exitCode) => {
    const { pool, warned } = await usedPool();
    stop();
    await expect(passUntil(pool.close())).rejects.toMatchObject({ name: 'TeardownError' });
    expect([process.exitCode, warned]).toEqual([exitCode, []]);
  });
});

describe.each([undefined, new Error('enough')])('an abort with the reason %s', (reason) => {
  type Job = (worker: typeof echo, signal: AbortSignal) => Observable<number>;
  describe.each<[string, Job]>([
    ['the pool', (worker, signal) => workerPool({ scheduler: ROWS, worker, ...SMALL, signal })],
    [
      'an earlier pool',
      (worker, signal) =>
        workerPool({ scheduler: ROWS, worker: echo, ...SMALL, signal }).pipe(solveWith(worker, SMALL)),
    ],
  ])('of %s', (_, job) => {
    it.each([
      ['sets the exit code if a teardown fails', unflushed, 1, [setsExitCode('REARGUARD_UNREPORTED_ERROR')]],
      ['leaves the exit code alone otherwise', echo, undefined, []],
    ])('%s', async (_, worker, exitCode, expected) => {
      const warned = warnings();
      const stop = new AbortController();
      const ending = await endOf(job(worker, stop.signal).pipe(map(() => stop.abort(reason))));
      expect([ending, process.exitCode, warned]).toEqual([stop.signal.reason, exitCode, expected]);
    });
  });
});
