import { join } from 'node:path';
import { createPool, namedSolver, workerPool } from 'rearguard';
import { fileJournal } from 'rearguard/journal';
import { inlineWorker } from 'rearguard/testing';
import { describe, expect, it } from 'vitest';
import { folder } from '../../support/journaled.js';
import { expectNothingLeftBehind } from '../../support/leaks.js';
import { all, fixture } from '../../support/pools.js';

expectNothingLeftBehind();

const named = fixture('named.worker.mjs');

describe.each(['thread', 'process'] as const)('in a %s', (isolation) => {
  const options = { isolation, size: 1 } as const;

  it('a task reaches its solver, even after a worker crash', async () => {
    const pool = createPool<number, number>(named, options);
    const ends = await Promise.allSettled(
      ['double', 'negate', 'survive', 'other'].map((solver) => pool.solver(solver).run(3)),
    );
    await pool.close();
    expect(ends).toMatchObject([{ value: 6 }, { value: -3 }, { value: 3 }, { reason: { name: 'OptionError' } }]);
  });
});

describe('a journal', () => {
  it('does not resume with a different solver', async () => {
    const path = join(folder(), 'journal');
    const worker = inlineWorker({ a: (n: number) => n, b: (n: number) => -n });
    const run = (solver: 'a' | 'b') =>
      all(
        workerPool({ scheduler: [1], worker: namedSolver(worker, solver), journal: fileJournal(path, { id: String }) }),
      );
    await expect(run('c' as 'a')).rejects.toThrow('solver must be one of a, b');
    expect([await run('a'), await run('a')]).toEqual([[1], []]);
    await expect(run('b')).rejects.toThrow('[a function, solver "a"], not [a function, solver "b"]');
  });
});
