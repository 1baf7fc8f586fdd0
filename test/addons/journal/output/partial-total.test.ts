// A job with a journal is cut short before an operator such as `reduce` has seen all results.
import { join } from 'node:path';
import { createPool, drainOnSignals, pullFrom, saveWith, solveWith, workerPool } from 'rearguard';
import { fileJournal } from 'rearguard/journal';
import { inlineWorker } from 'rearguard/testing';
import {
  bufferCount,
  identity,
  map,
  noop,
  type Observable,
  type OperatorFunction,
  pipe,
  reduce,
  tap,
  toArray,
} from 'rxjs';
import { describe, expect, it } from 'vitest';
import { fakeTimeForEach, passUntil, settled, wait } from '../../../support/fake-time.js';
import { folder } from '../../../support/journaled.js';
import { emitSignal } from '../../../support/signals.js';
import { warnings } from '../../../support/warnings.js';

const ROWS = [...Array(40).keys()];
const STOP_AT = 12;
const SMALL = { size: 1, queueCapacity: 4 };
const worker = inlineWorker((row: number) => wait(10).then(() => row));
const total = reduce((rows: number[], row: number) => [...rows, row], []);

interface Run {
  readonly stop?: 'close()' | 'a signal' | 'a drain that cancels' | 'a plain drain' | 'a later pool';
  readonly step?: OperatorFunction<number, number[]>;
  readonly onInterrupted?: () => void;
  readonly consume?: (saved$: Observable<unknown>) => Promise<unknown>;
}

/** Runs a job that is stopped, and then runs it to its end. Returns what each run has saved, and how the first ended. */
async function stopAndResume({ step = total, ...first }: Run) {
  warnings();
  const path = join(folder(), 'job.journal');
  async function run({ stop, onInterrupted, consume = (saved$) => saved$.forEach(noop) }: Run) {
    const options = { journal: fileJournal<number>(path, { id: String, replay: 'none' }), onInterrupted };
    const pool = createPool(worker, SMALL);
    const laterPool = createPool(inlineWorker<number[], number[]>(identity), SMALL);
    const job$ = workerPool({ scheduler: ROWS, worker, ...SMALL, ...options });
    const removeHandlers = drainOnSignals(job$);
    const stops = {
      'close()': () => pool.close(),
      'a later pool': () => laterPool.close(),
      'a signal': () => emitSignal('SIGTERM'),
      'a drain that cancels': () => job$.drain({ waiting: 'cancel' }),
      'a plain drain': () => job$.drain(),
    };
    const saved: number[][] = [];
    const rows$: Observable<number> = stop === 'close()' ? pullFrom(ROWS).pipe(solveWith(pool, options)) : job$;
    const saved$ = rows$.pipe(
      tap((row) => void (stop && row === STOP_AT && stops[stop]())),
      step,
      stop === 'a later pool' ? solveWith(laterPool) : identity,
      saveWith(async (rows) => saved.push(rows)),
    );
    const [ending] = await settled(consume(saved$));
    await passUntil(Promise.all([pool.close(), laterPool.close()]).finally(removeHandlers));
    // The next run stands for a new process, which has had no signal.
    process.exitCode = undefined;
    return { saved, ending };
  }
  const { saved: before, ending } = await run(first);
  const resumed = await run({});
  expect(resumed.ending).toBeUndefined();
  expect(before.flat().length).toBeGreaterThan(STOP_AT);
  expect(before.flat().length).toBeLessThan(ROWS.length);
  return { before, ending, after: resumed.saved };
}

fakeTimeForEach();

describe('a partial total acknowledges nothing', () => {
  it.each(['close()', 'a signal', 'a drain that cancels'] as const)('after %s', async (stop) => {
    const { ending, after } = await stopAndResume({ stop });
    expect([ending, after]).toMatchObject([{ name: 'PoolClosedError' }, [ROWS]]);
  });

  it.each<[string, OperatorFunction<number, number[]>]>([
    ['toArray', toArray()],
    ['a first buffer that is not full', bufferCount(100)],
    [
      'a total between other operators',
      pipe(
        map(Number),
        total,
        map((rows) => [...rows]),
      ),
    ],
    [
      'a total of buffers',
      pipe(
        bufferCount(5),
        toArray(),
        map((buffers) => buffers.flat()),
      ),
    ],
  ])('from %s', async (_, step) => {
    expect((await stopAndResume({ stop: 'a signal', step })).after).toEqual([ROWS]);
  });

  it('after close() of a later pool, which the total passes before its save', async () => {
    expect((await stopAndResume({ stop: 'a later pool' })).after).toEqual([ROWS]);
  });

  it('if the subscriber only gets the warning', async () => {
    const consume = (saved$: Observable<unknown>) => new Promise<void>((complete) => saved$.subscribe({ complete }));
    const { ending, after } = await stopAndResume({ stop: 'a signal', consume });
    expect([ending, after]).toEqual([undefined, [ROWS]]);
  });
});

describe('the next run gets only the rest', () => {
  it.each<[string, Run]>([
    ['a total with onInterrupted', { stop: 'a signal', onInterrupted: noop }],
    ['a total after a plain drain()', { stop: 'a plain drain' }],
  ])('after %s', async (_, run) => {
    const { before, ending, after } = await stopAndResume(run);
    expect([ending, [...before, ...after].flat()]).toEqual([undefined, ROWS]);
  });

  it('after the last buffer of an operator that has emitted before', async () => {
    const { before, after } = await stopAndResume({ stop: 'a signal', step: bufferCount(10) });
    expect(before.at(-1)?.length).toBeLessThan(10);
    expect([...before, ...after].flat()).toEqual(ROWS);
  });
});
