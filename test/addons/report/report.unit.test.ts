import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { createPool, drainOnSignals, solveWith, workerPool } from 'rearguard';
import { fileJournal } from 'rearguard/journal';
import { report } from 'rearguard/report';
import { showProgress } from 'rearguard/terminal';
import { inlineWorker } from 'rearguard/testing';
import { NEVER } from 'rxjs';
import { describe, expect, it, vi } from 'vitest';
import { exitListeners } from '../../support/exit-listeners.js';
import { temporaryFolder } from '../../support/programs.js';

describe('report', () => {
  it('does not affect the pool if the file cannot be written', () => {
    const observe = vi.fn();
    const pool = { status$: NEVER, observe };
    expect(() => report(pool, join(temporaryFolder(), 'missing', 'run'))).toThrow('file cannot be written: ENOENT');
    // A number must not be taken for the descriptor of an open file.
    expect(() => report(pool, 1 as never)).toThrow('file cannot be written');
    expect(observe).not.toHaveBeenCalled();
  });

  it.each([undefined, true])('shows errors, and tasks only on request (includeTasks: %s)', async (includeTasks) => {
    const file = join(temporaryFolder(), 'run');
    const worker = inlineWorker((address: string) => {
      if (!address.includes('@')) throw new Error('not an address');
    });
    const job$ = workerPool({ scheduler: ['secret@example.com', 'secret'], worker, deadLetters: { next() {} } });
    report(job$, file, { includeTasks });
    await job$.forEach(() => {});
    const text = readFileSync(file, 'utf8');
    expect(text).toContain('not an address');
    expect(text).toContain(includeTasks ? '"secret"' : '"task 1"');
    expect(text).not.toContain(includeTasks ? '"task 1"' : 'secret');
  });

  it('shares one exit listener, and removes it when the pool stops', async () => {
    const pool = createPool(inlineWorker(String));
    const before = exitListeners().length;
    for (const name of ['a', 'b']) report(pool, join(temporaryFolder(), name));
    expect(exitListeners().length).toBe(before + 1);
    await pool.close();
    expect(exitListeners().length).toBe(before);
  });

  it('does not touch the file if there is no pool', () => {
    const file = join(temporaryFolder(), 'run');
    expect(() => report({ status$: NEVER }, file)).toThrow('pool must be the return value of createPool or workerPool');
    expect(existsSync(file)).toBe(false);
  });
});

describe('the report of a pool', () => {
  const recordIn = (page: string): unknown =>
    JSON.parse(/id="run">(.*?)<\/script>/s.exec(readFileSync(page, 'utf8'))?.[1] as string);

  it('outcomes from a journal are counted, and no worker is drawn for them', async () => {
    const folder = temporaryFolder();
    const page = join(folder, 'run.html');
    const job = (tasks: string[]) =>
      workerPool({
        scheduler: tasks,
        worker: inlineWorker((task: string) => {
          if (task === 'bad') throw new Error('no');
          return task;
        }),
        size: 1,
        journal: fileJournal(join(folder, 'journal'), { id: String, replay: 'results' }),
        deadLetters: { next: () => undefined },
      });
    await job(['a', 'bad', 'b']).forEach(() => {});
    const resumed$ = job(['a', 'bad', 'b', 'c']);
    report(resumed$, page, { includeTasks: true });
    await resumed$.forEach(() => {});
    expect(recordIn(page)).toMatchObject({
      lanes: 1,
      done: 1,
      reused: 2,
      bars: [{ task: 'c' }],
      failures: [{ task: 'bad', location: expect.stringMatching(/report\.unit\.test\.ts:\d+:\d+$/) }],
    });
  });

  it('report rejects invalid options', () => {
    const pool$ = workerPool({ scheduler: [1], worker: inlineWorker((task: number) => task) });
    const page = join(temporaryFolder(), 'run.html');
    expect(() => report(pool$, page, { earlier: { done: -1, failed: 0 } })).toThrow('earlier must be { done, failed }');
  });
});

it.each([
  ['showProgress', showProgress],
  ['drainOnSignals', drainOnSignals],
  ['report', (pool: never) => report(pool, join(temporaryFolder(), 'run.html'))],
])('%s says how to write a job if it is not given the pool', (_, use) => {
  const worker = inlineWorker((task: number) => task);
  const stage = solveWith(worker);
  for (const wrong of [stage, NEVER.pipe(stage), workerPool({ scheduler: [1], worker }).pipe(stage), undefined])
    expect(() => use(wrong as never)).toThrow('use workerPool(…).pipe(…)');
});
