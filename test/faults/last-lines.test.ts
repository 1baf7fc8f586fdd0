import { createPool, type DeadLetter, type PoolOptions, type SolveOptions } from 'rearguard';
import { expect, it } from 'vitest';
import { expectNothingLeftBehind } from '../support/footprint.js';
import { all, anyWorker, closed, type Deed } from '../support/pools.js';
import { solveOn } from '../support/solve-on.js';

expectNothingLeftBehind();

const LINES = Array.from({ length: 30 }, (_, i) => `line ${i + 1}`);

/** Runs a task that prints, and then does `next`. Returns the lines in the history of its attempts. */
async function lastLines(
  next: Deed | undefined,
  { size = 1, ...options }: PoolOptions = {},
  limits: SolveOptions<Deed, unknown> = {},
): Promise<string[][]> {
  const letters: DeadLetter<Deed>[] = [];
  const pool = createPool(anyWorker, { size, logs: 'capture', ...options });
  const task = { do: 'print', lines: LINES, text: 'no line break', next };
  await all(
    solveOn(pool, [task], { maxCrashes: 1, deadLetters: { next: (letter) => letters.push(letter) }, ...limits }),
  );
  await closed(pool);
  return letters.flatMap(({ history }) => history.map(({ logs = [] }) => logs.map(({ text }) => text)));
}

const EXPECTED = [...LINES.slice(-19), 'no line break'];

it.each<[string, Deed]>([
  ['threw', { do: 'throw', message: 'no' }],
  ['rejected', { do: 'reject', message: 'no' }],
  ['ended its worker with process.exit', { do: 'exit', code: 3 }],
  ['ended its worker with an uncaught error', { do: 'uncaught', message: 'no' }],
  ['ended its worker with an unhandled rejection', { do: 'unhandled', message: 'no' }],
])('the history has what the attempt printed last before it %s', async (_, next) => {
  expect(await lastLines(next)).toEqual([EXPECTED]);
});

it('has it when the worker ran out of memory', async () => {
  const resourceLimits = { maxOldGenerationSizeMb: 64 };
  expect(await lastLines({ do: 'outOfMemory' }, { resourceLimits })).toEqual([EXPECTED]);
});

it('has it when the worker was blocked until it was terminated', async () => {
  // The worker must have printed all lines by then, also on a busy machine.
  expect(await lastLines({ do: 'spin' }, { gracePeriod: 0 }, { timeout: 2_000 })).toEqual([EXPECTED]);
});

it('has the lines of each attempt, whether it threw or cost its worker', async () => {
  const turns = [
    { do: 'print', lines: ['first'], next: { do: 'exit', code: 1 } },
    { do: 'print', lines: ['second'], next: { do: 'throw', message: 'no' } },
    { do: 'print', lines: ['third'], next: { do: 'exit', code: 1 } },
  ];
  const limits = { maxCrashes: 2, retry: 1 };
  expect(await lastLines({ do: 'inTurn', turns }, {}, limits)).toEqual([
    [...LINES.slice(-19), 'no line breakfirst'],
    [...LINES.slice(-19), 'no line breaksecond'],
    [...LINES.slice(-19), 'no line breakthird'],
  ]);
});

it('has no lines without the option', async () => {
  const letters: DeadLetter<Deed>[] = [];
  const pool = createPool(anyWorker, { size: 1 });
  await all(
    solveOn(pool, [{ do: 'throw', message: 'no' }], { deadLetters: { next: (letter) => letters.push(letter) } }),
  );
  await closed(pool);
  expect(letters[0]?.history[0]).not.toHaveProperty('logs');
});
