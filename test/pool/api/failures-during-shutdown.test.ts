import { join } from 'node:path';
import { createPool, type DeadLetter, drainOnSignals, PoolClosedError, workerPool } from 'rearguard';
import { fileJournal } from 'rearguard/journal';
import { inlineWorker } from 'rearguard/testing';
import { filter, firstValueFrom, lastValueFrom, toArray } from 'rxjs';
import { afterEach, describe, expect, it } from 'vitest';
import { FAIL_IF_INTERRUPTED } from '../../support/pipes.js';
import { temporaryFolder } from '../../support/programs.js';
import { solveOn } from '../../support/solve-on.js';

const signals = ['SIGUSR2'];
const signal = (): void => void process.emit('SIGUSR2', 'SIGUSR2');
const killed = (): Error => Object.assign(new Error('Command failed'), { signal: 'SIGINT' });

afterEach(() => {
  process.exitCode = undefined;
});

describe('a task that fails when a signal arrives', () => {
  /** The signal comes while the task runs, and its program then ends with an ordinary error. */
  const interrupted = (): never => {
    signal();
    throw new Error('exit code 1');
  };

  it.each([
    ['plain', {}],
    ['with ordered results', { ordered: true }],
    ['with a key', { key: () => 'one' }],
  ])('stays pending in the journal, and is not dead-lettered: %s', async (_, options) => {
    const path = join(temporaryFolder(), 'job.journal');
    const dead: DeadLetter<string>[] = [];
    const job = (solve: (task: string) => string) =>
      workerPool({
        scheduler: ['a', 'b', 'c'],
        worker: inlineWorker(solve),
        size: 1,
        journal: fileJournal(path, { id: String }),
        deadLetters: (letter) => dead.push(letter),
        ...FAIL_IF_INTERRUPTED,
        ...options,
      });
    const first$ = job(interrupted);
    drainOnSignals(first$, { signals });
    await expect(lastValueFrom(first$)).rejects.toMatchObject({ name: 'PoolClosedError', failed: 0 });
    expect(await lastValueFrom(job((task) => task).pipe(toArray()))).toEqual(['a', 'b', 'c']);
    expect(dead).toEqual([]);
  });

  it.each(['cancel', 'finish'] as const)('is cancelled if its error comes first, with waiting: %s', async (waiting) => {
    const pool = createPool(
      inlineWorker<string, never>(() => Promise.reject(killed())),
      { size: 1 },
    );
    drainOnSignals(pool, { signals, waiting });
    const outcomes: unknown[] = [];
    const end = lastValueFrom(
      solveOn(pool, ['a'], { ...FAIL_IF_INTERRUPTED, onOutcome: (outcome) => outcomes.push(outcome) }),
    );
    await firstValueFrom(pool.status$.pipe(filter(({ waitingRetry, failed }) => waitingRetry + failed > 0)));
    signal();
    await expect(end).rejects.toMatchObject({ cancelledTasks: ['a'] });
    expect(outcomes).toMatchObject([{ status: 'cancelled', reason: expect.any(PoolClosedError) }]);
    await pool.close();
  });

  it('rejects a call with the original error', async () => {
    const pool = createPool(inlineWorker<string, never>(interrupted), { size: 1 });
    drainOnSignals(pool, { signals });
    await expect(pool.run('a')).rejects.toThrow('exit code 1');
    await pool.close();
  });
});

it('a task that fails without a signal is a dead letter, also during a drain', async () => {
  const dead: unknown[] = [];
  const pool$ = workerPool({
    scheduler: ['a'],
    worker: inlineWorker((_: string): never => {
      pool$.drain({ waiting: 'cancel' });
      throw new Error('wrong');
    }),
    deadLetters: ({ task }) => dead.push(task),
  });
  drainOnSignals(pool$, { signals });
  await lastValueFrom(pool$, { defaultValue: undefined });
  expect(dead).toEqual(['a']);
});
