// Runs those upgrade steps that no test of a feature covers, and the mistakes that they warn of.
import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { build } from 'esbuild';
import {
  batch,
  createPool,
  mapAsync,
  type PausableObservable,
  type Pool,
  PoolClosedError,
  pullFrom,
  saveWith,
  solveWith,
  UnsafePipeError,
  workerPool,
} from 'rearguard';
import { fileJournal, type Journal, readJournal } from 'rearguard/journal';
import { bundleWorkers } from 'rearguard/plugin';
import { inlineWorker } from 'rearguard/testing';
import { bufferCount, count, lastValueFrom, Observable, Subject, take, toArray } from 'rxjs';
import { afterEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { withCommand } from '../support/command.js';
import { projectWith } from '../support/linked-project.js';
import { start, temporaryFolder } from '../support/programs.js';
import { warnings } from '../support/warnings.js';
import { read, unboundCode } from './pages.js';

const worker = inlineWorker((task: unknown) => task);
const id = String;
const PATH = withCommand({ PATH: `${dirname(process.execPath)}:${process.env.PATH}` }).PATH as string;
const newPath = () => join(temporaryFolder(), 'job.journal');
const numbers = (length: number) => Array.from({ length }, (_, index) => index);
const collect = <T>(values$: Observable<T>) => lastValueFrom(values$.pipe(toArray()));
const saved = <T>(pool$: Observable<T>) => collect(pool$.pipe(saveWith((result) => result)));

it.each(['CHANGELOG.md', 'docs/upgrading.md'])('the code in %s is from examples, which their own tests run', (page) => {
  expect(unboundCode(read(page))).toEqual([]);
});

describe('a job with a journal', () => {
  it('replays in the order of the input, or with skipChangedTasks in that of storing', async () => {
    const path = newPath();
    const run = (scheduler: string[], journal: Journal<string>) =>
      collect(workerPool({ scheduler, worker, size: 1, journal }));
    const journal = fileJournal(path, { id, replay: 'results' });
    await run(['a', 'b'], journal);
    expect(await run(['b', 'a'], journal)).toEqual(['b', 'a']);
    const uncompared = fileJournal(path, { id, replay: 'results', skipChangedTasks: true });
    expect(await run(['b', 'a'], uncompared)).toEqual(['a', 'b']);
  });

  it('with incremental, forgets no task if take comes after the save', async () => {
    warnings();
    const journal = fileJournal(newPath(), { id, incremental: true, replay: 'results' });
    const saved$ = pullFrom(numbers(100)).pipe(
      solveWith(worker, { journal }),
      saveWith((result) => result),
    );
    await collect(saved$);
    expect(await collect(saved$.pipe(take(10)))).toHaveLength(10);
    expect(await readJournal(journal.path).summary()).toMatchObject({ done: 100 });
  });

  it('solves the tasks that were read during a replay, unless the drain cancels them', async () => {
    async function solvedAfter(stop: (pool$: { drain(options?: { waiting: 'cancel' }): void }) => void) {
      const path = newPath();
      const solve = vi.fn((task: string) => task);
      const options = { worker: inlineWorker(solve), size: 1, onInterrupted() {} };
      const job = (scheduler: string[]) =>
        workerPool({ ...options, scheduler, journal: fileJournal(path, { id, replay: 'none' }) });
      const fail = () => Promise.reject(new Error('disk full'));
      await expect(collect(job(['unsaved']).pipe(saveWith(fail)))).rejects.toThrow('disk full');
      solve.mockClear();

      const pool$ = job(['new', 'unsaved']);
      await collect(pool$.pipe(saveWith(() => stop(pool$))));
      return solve.mock.calls.map(([task]) => task);
    }
    expect(await solvedAfter((pool$) => pool$.drain())).toEqual(['new']);
    const cancelled = await solvedAfter((pool$) => {
      pool$.drain({ waiting: 'cancel' });
    });
    expect(cancelled).toEqual([]);
  });

  it('counts each result once across a stop, with batch', async () => {
    warnings();
    const path = newPath();
    let total = 0;
    const addToTotal = (results: unknown[]) => (total += results.length);
    function run(stopAt?: number) {
      const pool = createPool(worker, { size: 1, queueCapacity: 2 });
      onTestFinished(() => pool.terminate());
      function processResult(result: unknown) {
        if (result === stopAt) void pool.close();
        return result;
      }
      const job$ = pullFrom(numbers(100)).pipe(
        solveWith(pool, { processResult, journal: fileJournal(path, { id, replay: 'none' }) }),
      );
      const saved$ = job$.pipe(batch({ count: 1_000 }), saveWith(addToTotal));
      return collect(saved$);
    }
    await expect(run(10)).rejects.toThrow(PoolClosedError);
    expect(total).toBeGreaterThan(10);
    await run();
    expect(total).toBe(100);
  });

  it('counts each result once with batch, but not with bufferCount, if a later pool is closed', async () => {
    warnings();
    async function totalWith(group: (results$: Observable<unknown>) => Observable<unknown[]>) {
      const path = newPath();
      let total = 0;
      function run(stopAt?: number) {
        const later = createPool(
          inlineWorker((results: unknown[]) => results.length),
          { size: 1 },
        );
        onTestFinished(() => later.terminate());
        function processResult(result: unknown) {
          if (result === stopAt) void later.close();
          return result;
        }
        const journal = fileJournal(path, { id, replay: 'none' });
        const job$ = workerPool({ scheduler: numbers(100), worker, size: 1, queueCapacity: 2, processResult, journal });
        return collect(
          job$.pipe(
            group,
            solveWith(later),
            saveWith((length) => (total += length)),
          ),
        );
      }
      await expect(run(10)).rejects.toThrow(PoolClosedError);
      await run();
      return total;
    }
    expect(await totalWith(bufferCount(1_000))).toBeGreaterThan(100);
    expect(await totalWith(batch({ count: 1_000 }))).toBe(100);
  });
});

describe('a job of 300 rows', () => {
  type Page = { rows: number[] };
  type Save = (row: number) => Promise<number>;
  type Job<T> = (pool$: PausableObservable<T>, save: Save) => Observable<unknown> | Promise<void>;
  const ROWS = numbers(300);
  const PAGES = numbers(100).map((page) => ({ rows: ROWS.slice(3 * page, 3 * page + 3) }));

  /** Its `run` runs a pipe on the same journal each time. The save fails once it has `limit` rows. */
  function newJob<T>(scheduler: T[]) {
    warnings();
    const journal = fileJournal<T>(newPath(), { id: (task) => JSON.stringify(task), replay: 'none' });
    const rows = new Set<number>();
    async function run(job: Job<T>, limit = Infinity) {
      async function save(row: number) {
        // A save that takes time lets rows wait before it. Those are the ones that a stop could lose.
        await setImmediate();
        if (rows.size >= limit) throw new Error('disk full');
        rows.add(row);
        return row;
      }
      const running = job(workerPool({ scheduler, worker: inlineWorker((task: T) => task), journal }), save);
      await (running instanceof Promise ? running : collect(running));
    }
    return { run, rows };
  }

  /** Stops a job after 130 rows, which is in the middle of a page, and resumes it. Counts the rows of both runs. */
  async function rowsAfterResume<T>(scheduler: T[], job: Job<T>) {
    const { run, rows } = newJob(scheduler);
    await expect(run(job, 130)).rejects.toThrow('disk full');
    expect(rows.size).toBe(130);
    await run(job);
    return rows.size;
  }

  describe('whose second pool saves', () => {
    const before: Job<number> = (pool$, save) => pool$.pipe(solveWith(inlineWorker(save)), count());
    const after: Job<number> = (pool$, save) => {
      const savingWorker = inlineWorker(save);
      return pool$.pipe(
        solveWith(savingWorker),
        saveWith((result) => result),
        count(),
      );
    };

    it('is refused, and loses no row by that', async () => {
      const { run, rows } = newJob(ROWS);
      await expect(run(before)).rejects.toThrow(UnsafePipeError);
      await run(after);
      expect(rows.size).toBe(300);
    });

    it('has all rows after a stop and a resume, with saveWith after that pool', async () => {
      expect(await rowsAfterResume(ROWS, after)).toBe(300);
    });

    it('loses rows with saveWith between the pools', async () => {
      const between: Job<number> = (pool$, save) =>
        pool$.pipe(
          saveWith((result) => result),
          solveWith(inlineWorker(save)),
          count(),
        );
      expect(await rowsAfterResume(ROWS, between)).toBeLessThan(300);
    });
  });

  describe('with a generator', () => {
    const secondWorker = inlineWorker((row: number) => row);
    async function* allRows(pool$: AsyncIterable<Page>) {
      for await (const page of pool$) yield* page.rows;
    }
    async function* rowsOf(page: Page) {
      yield* page.rows;
    }

    const loop: Job<Page> = async (pool$, save) => {
      for await (const row of allRows(pool$)) await save(row);
    };
    const newLoop: Job<Page> = (pool$, save) => pool$.pipe(mapAsync(rowsOf), saveWith(save));
    const secondPipe =
      (saving: typeof saveWith): Job<Page> =>
      (pool$, save) =>
        pullFrom(() => allRows(pool$)).pipe(solveWith(secondWorker), saving(save));
    const onePipe: Job<Page> = (pool$, save) => pool$.pipe(mapAsync(rowsOf), solveWith(secondWorker), saveWith(save));

    describe.each([
      ['a loop', loop, newLoop],
      ['a second pipe that ends in mapAsync', secondPipe(mapAsync), onePipe],
      ['a second pipe that ends in saveWith', secondPipe(saveWith), onePipe],
    ])('that feeds %s', (_, before, after) => {
      it('is refused before its first save, and loses no row by that', async () => {
        const { run, rows } = newJob(PAGES);
        await expect(run(before)).rejects.toThrow(UnsafePipeError);
        expect(rows.size).toBe(0);
        await run(after);
        expect(rows.size).toBe(300);
      });

      it('has all rows after a stop and a resume, once the generator is in mapAsync', async () => {
        expect(await rowsAfterResume(PAGES, after)).toBe(300);
      });

      it('loses rows with saveWith before the generator', async () => {
        const hidden: Job<Page> = (pool$, save) => before(pullFrom(pool$.pipe(saveWith((result) => result))), save);
        expect(await rowsAfterResume(PAGES, hidden)).toBeLessThan(300);
      });
    });
  });
});

describe.skipIf(process.platform === 'win32')('in a shell', () => {
  it('a blank first line makes an array of objects one task', async () => {
    const home = projectWith({ 'worker.js': 'export default (task) => task;', 'orders.json': '[{"id":1},{"id":2}]' });
    const { ended } = start('sh', ['-c', '(echo; cat orders.json) | rearguard run worker.js --size 1'], home, { PATH });
    expect(await ended).toMatchObject({ code: 0, stdout: '[{"id":1},{"id":2}]\n' });
  });

  it('the copy of a journal has its finished tasks', async () => {
    const command = 'mkdir backup && cp job.journal* backup/';
    expect(read('CHANGELOG.md')).toContain(command);
    const path = newPath();
    await saved(workerPool({ scheduler: ['a'], worker, journal: fileJournal(path, { id, replay: 'none' }) }));

    expect(await start('sh', ['-c', command], dirname(path), { PATH }).ended).toMatchObject({ code: 0 });
    expect(await readJournal(join(dirname(path), 'backup/job.journal')).summary()).toMatchObject({ done: 1 });
  });

  it('a job behind tee -i saves each row once', async () => {
    async function savedRows(command: string): Promise<string[]> {
      const home = projectWith({
        'worker.js': 'export default (task) => new Promise((resolve) => setTimeout(resolve, 20, task));',
        'job.js': `
          import { appendFileSync } from 'node:fs';
          import { setTimeout as sleep } from 'node:timers/promises';
          import { drainOnSignals, saveWith, workerPool } from 'rearguard';
          import { fileJournal } from 'rearguard/journal';
          const worker = new URL('./worker.js', import.meta.url);
          const journal = fileJournal('job.journal', { id: String, replay: 'none' });
          const job$ = workerPool({ scheduler: ['a', 'b', 'c'], worker, size: 1, journal, onInterrupted() {} });
          drainOnSignals(job$);
          async function save(row) {
            if (row === 'a' && process.env.IS_STOPPED) {
              // Like Ctrl-C, this reaches the whole process group.
              process.kill(0, 'SIGINT');
              await sleep(300);
            }
            appendFileSync('rows', row);
            console.log(row);
          }
          job$.pipe(saveWith(save)).subscribe();`,
      });
      // The trap makes the shell wait for the job. `detached` gives the shell a process group of its own.
      await start('sh', ['-c', `trap : INT; ${command}`], home, { PATH, IS_STOPPED: '1' }, { detached: true }).ended;
      await start('node', ['job.js'], home).ended;
      return [...readFileSync(join(home, 'rows'), 'utf8')].sort();
    }
    expect((await savedRows('node job.js | tee job.log')).slice(0, 2)).toEqual(['a', 'a']);
    expect(await savedRows('node job.js | tee -i job.log')).toEqual(['a', 'b', 'c']);
  });
});

it('onInterrupted flushes a buffer behind a hand-written operator', async () => {
  warnings();
  const tasks$ = pullFrom(numbers(99));
  let pool: Pool<unknown, unknown>;
  function log(value: unknown) {
    void pool.close();
    return value;
  }
  const logged = (source$: Observable<unknown>) =>
    new Observable((subscriber) => {
      const subscription = source$.subscribe({
        next: (value) => subscriber.next(log(value)),
        error: (error) => subscriber.error(error),
        complete: () => subscriber.complete(),
      });
      return () => subscription.unsubscribe();
    });
  const save = vi.fn();

  pool = createPool(worker, { size: 1, queueCapacity: 2 });
  await expect(tasks$.pipe(solveWith(pool), logged, bufferCount(100)).forEach(save)).rejects.toThrow(PoolClosedError);
  expect(save).not.toHaveBeenCalled();

  pool = createPool(worker, { size: 1, queueCapacity: 2 });
  const batches$ = tasks$.pipe(solveWith(pool, { onInterrupted() {} }), logged, bufferCount(100));
  await batches$.forEach(save);
  expect(save).toHaveBeenCalledOnce();
});

it('a buffer moves again once the memory of WebAssembly is off the transfer list', async () => {
  function run(returning: string) {
    const home = projectWith({
      'worker.js': `
        import { exposeSolver, transfer } from 'rearguard/worker';
        const pixels = new Uint8Array(2 ** 20);
        const heap = new Uint8Array(new WebAssembly.Memory({ initial: 16 }).buffer);
        export default exposeSolver((isSecond) => {
          if (isSecond) return pixels.buffer.detached ? 'moved' : 'copied';
          ${returning}
        });`,
      'main.js': `
        import { createPool } from 'rearguard';
        const pool = createPool(new URL('./worker.js', import.meta.url), { size: 1 });
        await pool.run(0);
        console.log(await pool.run(1));`,
    });
    return start('node', ['main.js'], home).ended;
  }
  expect(await run('return transfer({ pixels, heap }, [pixels.buffer, heap.buffer]);')).toMatchObject({
    stdout: 'copied\n',
    stderr: expect.stringContaining('REARGUARD_BUFFER_NOT_TRANSFERRED'),
  });
  expect(await run('return transfer({ pixels, heap }, [pixels.buffer]);')).toMatchObject({ stdout: 'moved\n' });
});

describe('terminating the pool after a test', () => {
  let pool: Pool<unknown, unknown>;
  afterEach(() => pool.terminate());

  it('does not wait for a stuck step', async () => {
    const warned = warnings();
    const stuck = vi.fn(() => new Promise(() => {}));
    pool = createPool(worker);
    pullFrom([1])
      .pipe(solveWith(pool), mapAsync(stuck))
      .subscribe({ error() {} });
    await expect.poll(() => stuck).toHaveBeenCalled();
    onTestFinished(() => expect(warned).toEqual([]));
  });
});

it('a concurrencyPerWorker of a million is accepted', async () => {
  const pool = createPool(worker, { concurrencyPerWorker: 1_000_000 });
  onTestFinished(() => pool.close());
  expect(await pool.run('a')).toBe('a');
});

it('a task with priority overtakes only the tasks within queueCapacity', async () => {
  warnings();
  const tasks$ = new Subject<number>();
  const priority = (task: number) => (task === 2_999 ? 1 : 0);
  const results$ = tasks$.pipe(solveWith(worker, { priority, queueCapacity: 1_024 }));
  const results = collect(results$);
  for (const task of numbers(3_000)) tasks$.next(task);
  tasks$.complete();
  expect((await results).indexOf(2_999)).toBeGreaterThan(1_500);
});

it('bundleWorkers finds a worker whose URL has moved into a .js file', async () => {
  const home = projectWith({
    'words.worker.js': `
      import { exposeSolver } from 'rearguard/worker';
      export default exposeSolver((text) => text.split(' ').length);`,
    'worker-url.js': `export const worker = new URL('./words.worker.js', import.meta.url);`,
    'main.custom': `
      import { createPool } from 'rearguard';
      import { worker } from './worker-url.js';
      console.log(await createPool(worker, { size: 1 }).run('two words'));`,
  });
  await build({
    absWorkingDir: home,
    entryPoints: ['main.custom'],
    loader: { '.custom': 'js' },
    outdir: 'dist',
    bundle: true,
    format: 'esm',
    platform: 'node',
    packages: 'external',
    plugins: [bundleWorkers.esbuild()],
  });
  expect(await start('node', ['dist/main.js'], home).ended).toEqual({ code: 0, stdout: '2\n', stderr: '' });
});
