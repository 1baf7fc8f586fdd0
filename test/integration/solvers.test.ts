import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { type DeadLetter, openPool, workerPool } from 'rearguard';
import { fileJournal } from 'rearguard/journal';
import { inlineBatchWorker, inlineWorker } from 'rearguard/testing';
import { describe, expect, it } from 'vitest';
import { runCommand } from '../support/command.js';
import { expectNothingLeftBehind } from '../support/footprint.js';
import { folder } from '../support/journaled.js';
import { all, fixture } from '../support/mission.js';

expectNothingLeftBehind();

const [named, batch] = [fixture('named.worker.mjs'), fixture('batch.worker.mjs')];

describe.each(['thread', 'process'] as const)('in a %s', (isolation) => {
  const options = { isolation, size: 1, logs: 'capture' } as const;

  it('a task reaches its solver, also after a lost worker', async () => {
    const pool = openPool<number, number>(named, options);
    const ends = await Promise.allSettled(
      ['double', 'negate', 'survive', 'other'].map((solver) => pool.run(3, { solver })),
    );
    await pool.close();
    expect(ends).toMatchObject([{ value: 6 }, { value: -3 }, { value: 3 }, { reason: { name: 'OptionError' } }]);
  });

  it('a task that kills its worker fails alone, after its window has run twice', async () => {
    const letters: DeadLetter<unknown>[] = [];
    const lines: string[] = [];
    const pool = openPool(batch, { ...options, window: { size: 3 } });
    pool.logs$.subscribe(({ text }) => lines.push(text));
    const results = await pool.map(['a', 'exit', 'b', 'c'], {
      deadLetters: { next: (letter) => letters.push(letter) },
    });
    await pool.close();
    expect(results).toEqual([['a'], ['b'], ['c']]);
    expect(lines).toEqual(['a,exit,b', 'a,exit,b', 'exit']);
    expect(letters).toMatchObject([{ task: 'exit', attempts: 3, error: { name: 'WorkerLostError' } }]);
    expect(letters[0]?.history.at(-1)?.logs).toMatchObject([{ text: 'exit' }]);
  });

  it('a window carries records, moves results, and sees a timeout without yielding', async () => {
    const pool = openPool(batch, { ...options, grace: 60_000, window: { size: 200, withinMs: 0 } });
    const ends = await Promise.allSettled([pool.run('a'), pool.run('spin', { timeout: 10 })]);
    const together = (tasks: unknown[]) => {
      pool.pause();
      const calls = tasks.map((task) => pool.run(task));
      pool.resume();
      return Promise.all(calls);
    };
    const records = Array.from({ length: 200 }, (_, n) => ({ n }));
    const [moved, [echoed]] = [await together(['move', 'move']), await together(records)];
    await pool.close();
    expect(ends).toMatchObject([{ value: ['a'] }, { reason: { name: 'TaskTimeoutError' } }]);
    expect(moved).toEqual([Uint8Array.of(0), Uint8Array.of(1)]);
    expect(echoed).toEqual(records);
  });
});

describe('a journal', () => {
  it('keeps each task of a window, so that only the missing ones are solved', async () => {
    const path = join(folder(), 'journal');
    const worker = inlineBatchWorker((tasks: string[]) => tasks.map(() => tasks.join('')));
    const run = (tasks: string) =>
      all(
        workerPool({
          scheduler: [...tasks],
          worker,
          window: { size: 3, withinMs: 60_000 },
          id: String,
          journal: fileJournal(path),
        }),
      );
    expect([await run('ac'), await run('abcd')]).toEqual([
      ['ac', 'ac'],
      ['bd', 'bd'],
    ]);
  });

  it('does not go on with another solver', async () => {
    const path = join(folder(), 'journal');
    const worker = inlineWorker({ a: (n: number) => n, b: (n: number) => -n });
    const run = (solver: 'a' | 'b') =>
      all(workerPool({ scheduler: [1], worker, solver, id: String, journal: fileJournal(path) }));
    await expect(run('c' as 'a')).rejects.toThrow('solver must be one of a, b');
    expect([await run('a'), await run('a')]).toEqual([[1], []]);
    await expect(run('b')).rejects.toThrow('of [a function, solver "a"], not of [a function, solver "b"]');
  });
});

it.each([
  ['--solver negate', named, { code: 0, stdout: '-1\n-2\n-3\n' }],
  ['--solver negated', named, { code: 2, stderr: expect.stringContaining('did you mean "negate"?') }],
  ['--window 2,1m', batch, { code: 0, stdout: '[1,2]\n[1,2]\n[3]\n' }],
])('rearguard run %s', async (flags, worker, expected) => {
  const args = ['run', fileURLToPath(worker), '--size', '1', '--ordered', ...flags.split(' ')];
  expect(await runCommand(args, '1\n2\n3\n')).toMatchObject(expected);
});
