// Runs the TypeScript that the changelog prints under "After". The tests have those lines word for word.
import { appendFileSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { realpath } from 'node:fs/promises';
import { basename, dirname, join, relative } from 'node:path';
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
  TooManyFailuresError,
  UnsafePipeError,
  workerPool,
} from 'rearguard';
import { fileJournal, type Journal, JournalError, readJournal } from 'rearguard/journal';
import { bundleWorkers } from 'rearguard/plugin';
import { inlineWorker } from 'rearguard/testing';
import { bufferCount, count, distinct, lastValueFrom, Observable, of, Subject, take, toArray } from 'rxjs';
import { afterEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { withCommand } from '../../support/command.js';
import { start, temporaryFolder } from '../../support/programs.js';
import { warnings } from '../../support/warnings.js';
import { read } from './pages.js';
import { projectWith } from './project.js';

const worker = inlineWorker((task: unknown) => task);
const id = String;
const PATH = withCommand({ PATH: `${dirname(process.execPath)}:${process.env.PATH}` }).PATH as string;
const newPath = () => join(temporaryFolder(), 'job.journal');
const numbers = (length: number) => Array.from({ length }, (_, index) => index);
const collect = <T>(values$: Observable<T>) => lastValueFrom(values$.pipe(toArray()));
const saved = <T>(pool$: Observable<T>) => collect(pool$.pipe(saveWith((result) => result)));

it('every statement that the changelog prints under "After" is in a file that a test runs', () => {
  // The formatter wraps long lines, and adds commas.
  const bare = (code: string) => code.replace(/^ *\/\/.*|\s/gm, '').replace(/,(?=[)}]|$)/g, '');
  const snippets = ['recipes/batch-job.ts', 'recipes/etl.ts', 'recipes/etl-lines.ts', 'nats/servers/users.conf'];
  const files = ['test/compat/docs/upgrading.test.ts', ...snippets.map((file) => `examples/${file}`)];
  const tested = files.map((file) => bare(read(file))).join('\n');

  const blocks = read('CHANGELOG.md').match(/(?<=^```(?:ts|text)\n).*?(?=^```)/gms) ?? [];
  const afters = blocks.flatMap((block) => block.split(/^(?:\/\/|#) After.*\n/m).slice(1));
  const statements = afters.flatMap((code) => code.split(/(?<=^\S.*[;"])\n/m));
  expect(statements).not.toEqual([]);
  expect(statements.filter((statement) => !tested.includes(bare(statement)))).toEqual([]);
});

it('every upgrade step has a "Before" and an "After"', () => {
  const steps = read('CHANGELOG.md')
    .split(/^(?=#{2,} )/m)
    .filter((section) => section.startsWith('#### '));
  expect(steps).not.toEqual([]);
  expect(steps.filter((step) => !/^(\/\/|#) Before.*^(\/\/|#) After/ms.test(step))).toEqual([]);
});

describe('a job with a journal', () => {
  it('delivers a result until saveWith has saved it', async () => {
    const path = newPath();
    const save = vi.fn(async (result: unknown) => result).mockRejectedValueOnce(new Error('disk full'));
    async function run() {
      const pool$ = workerPool({ scheduler: ['a'], worker, journal: fileJournal(path, { id, replay: 'none' }) });
      await lastValueFrom(pool$.pipe(saveWith(save)), { defaultValue: undefined });
    }
    await expect(run()).rejects.toThrow('disk full');
    await run();
    await run();
    expect(save.mock.calls.map(([result]) => result)).toEqual(['a', 'a']);
  });

  it('refuses a last mapAsync before its first call, even if that returns nothing', async () => {
    warnings();
    const save = vi.fn(async () => {});
    const pool$ = workerPool({ scheduler: ['a'], worker, journal: fileJournal(newPath(), { id, replay: 'none' }) });
    await expect(collect(pool$.pipe(mapAsync(save)))).rejects.toThrow(UnsafePipeError);
    expect(save).not.toHaveBeenCalled();
  });

  it('can go on saving in processResult', async () => {
    const path = newPath();
    const processResult = vi.fn((result: unknown) => result);
    async function run() {
      const pool$ = workerPool({
        scheduler: ['a', 'b'],
        worker,
        processResult,
        journal: fileJournal(path, { id, replay: 'none' }),
      });
      return await lastValueFrom(
        pool$.pipe(
          saveWith((result) => result),
          count(),
        ),
      );
    }
    expect([await run(), await run()]).toEqual([2, 0]);
    expect(processResult).toHaveBeenCalledTimes(2);
  });

  it('skips a finished task that has changed, with skipChangedTasks', async () => {
    const previous = process.cwd();
    process.chdir(temporaryFolder());
    onTestFinished(() => process.chdir(previous));
    const id = (task: { name: string }) => task.name;
    function run(time: number) {
      const journal = fileJournal('job.journal', { id, skipChangedTasks: true, replay: 'none' });
      return saved(workerPool({ scheduler: [{ name: 'a', time }], worker, journal }));
    }
    expect([await run(1), await run(2)]).toEqual([[{ name: 'a', time: 1 }], []]);
  });

  it('resumes with another spelling of its folder, if it resolves the path', async () => {
    const [home, path, names] = [temporaryFolder(), newPath(), ['a.ndjson']];
    async function run(input: string) {
      const folder = await realpath(input);
      const scheduler = names.map((name) => join(folder, name));
      return saved(
        workerPool({
          scheduler,
          worker,
          journal: fileJournal(path, { id: (file: string) => basename(file), replay: 'none' }),
        }),
      );
    }
    expect([await run(home), await run(relative('.', home))]).toEqual([[join(home, 'a.ndjson')], []]);
  });

  it('resumes with other workerData, once force has given it a name', async () => {
    const path = newPath();
    const first = (journal: Journal<string>) =>
      saved(workerPool({ scheduler: ['a'], worker, workerData: { token: 'old' }, journal }));
    await first(fileJournal(path, { id, replay: 'none' }));
    await first(fileJournal(path, { id, job: 'import', force: true, replay: 'none' }));

    const [scheduler, token] = [['a', 'b'], 'new'];
    const pool$ = workerPool({
      scheduler,
      worker,
      workerData: { token },
      journal: fileJournal(path, { id, job: 'import', replay: 'none' }),
    });
    expect(await saved(pool$)).toEqual(['b']);
  });

  it('needs a name for a shared counter, and for data that cannot be hashed', async () => {
    const run = (path: string, workerData: unknown, job?: string) =>
      saved(
        workerPool({ scheduler: ['a'], worker, workerData, journal: fileJournal(path, { id, job, replay: 'none' }) }),
      );
    const counterAt = (value: number) => new Int32Array(new SharedArrayBuffer(4)).fill(value);
    const [unnamed, named] = [newPath(), newPath()];
    await run(unnamed, counterAt(0));
    await expect(run(unnamed, counterAt(1))).rejects.toThrow('workerData has changed');
    expect([await run(named, counterAt(0), 'import'), await run(named, counterAt(1), 'import')]).toEqual([['a'], []]);

    await expect(run(newPath(), new Blob(['a']))).rejects.toThrow('cannot be compared');
    expect(await run(newPath(), new Blob(['a']), 'import')).toEqual(['a']);
  });

  it('replays the results of vanished tasks only with skipChangedTasks, and forgets them with incremental', async () => {
    const path = newPath();
    const run = (scheduler: string[], journal: Journal<string>) => collect(workerPool({ scheduler, worker, journal }));
    await run(['a'], fileJournal(path, { id, replay: 'results' }));
    await expect(run(['b'], fileJournal(path, { id, replay: 'results' }))).rejects.toThrow(JournalError);

    const keeping = fileJournal(path, { id, replay: 'results', skipChangedTasks: true });
    expect(await run(['b'], keeping)).toEqual(['a', 'b']);
    const forgetting = fileJournal(path, { id, replay: 'results', incremental: true });
    expect(await run(['b'], forgetting)).toEqual(['b']);
    expect(await run(['b'], keeping)).toEqual(['b']);
  });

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

  it('with incremental, forgets tasks after a take before the pool or a new version, but not after a later take', async () => {
    warnings();
    const [path, tasks$, save] = [newPath(), pullFrom(numbers(100)), (result: unknown) => result];
    function journalOf(version: number) {
      const journal = fileJournal(path, { id, incremental: true, job: `marked ${version}`, replay: 'none' });
      return journal;
    }
    const runAll = async (version: number) =>
      (await saved(tasks$.pipe(solveWith(worker, { journal: journalOf(version) })))).length;
    const stored = async () => (await readJournal(path).summary()).done;
    const journal = journalOf(1);

    await runAll(1);
    await saved(tasks$.pipe(take(10), solveWith(worker, { journal })));
    expect(await stored()).toBe(10);
    expect(await runAll(1)).toBe(90);

    const first$ = tasks$.pipe(solveWith(worker, { journal }), saveWith(save), take(10));
    await collect(first$);
    expect(await stored()).toBe(100);
    expect(await runAll(2)).toBe(100);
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

  it('stops at 1,000 bad neighbours in every run, until the limit is raised', async () => {
    const [scheduler, journal, deadLetters] = [numbers(1_001), fileJournal(newPath(), { id, replay: 'none' }), vi.fn()];
    const worker = inlineWorker((task: number) => (task < 1_000 ? Promise.reject(new Error('bad row')) : task));
    const stopping$ = workerPool({ scheduler, worker, size: 1, journal, deadLetters });
    await expect(saved(stopping$)).rejects.toThrow(TooManyFailuresError);
    await expect(saved(stopping$)).rejects.toThrow(TooManyFailuresError);
    expect(deadLetters).toHaveBeenCalledTimes(2 * 999);

    const pool$ = workerPool({ scheduler, worker, journal, deadLetters, maxFailuresInARow: Infinity });
    await saved(pool$);
    expect(await readJournal(journal.path).summary()).toMatchObject({ done: 1, failed: 1_000 });
  });

  it('advances past a stored failure only with skipChangedTasks', async () => {
    const [path, rows] = [newPath(), numbers(300)];
    const scheduler = (from: number) => rows.slice(from, from + 100);
    const worker = inlineWorker((task: number) => (task === 1 ? Promise.reject(new Error('bad row')) : task));
    async function run(skipChangedTasks: boolean) {
      const journal = fileJournal(path, { skipChangedTasks, replay: 'none' });
      return (await saved(workerPool({ scheduler, worker, journal, deadLetters() {} }))).length;
    }
    expect([await run(false), await run(false), await run(true)]).toEqual([99, 0, 100]);
  });

  it('advances by a whole page in each run, with skipChangedTasks', async () => {
    const [path, rows] = [newPath(), numbers(300)];
    const scheduler = (from: number) => rows.slice(from, from + 100);
    const job = () =>
      workerPool({ scheduler, worker, journal: fileJournal(path, { skipChangedTasks: true, replay: 'none' }) });
    expect([(await saved(job())).length, (await saved(job())).length]).toEqual([100, 100]);
  });

  it('runs a repeated batch once, after distinct', async () => {
    const rows = [...numbers(100), ...numbers(100)].map((id) => ({ id }));
    const journal = fileJournal(newPath(), {
      id: (rows: { id: number }[]) => `${rows[0]?.id}`,
      duplicateIds: 'skip',
      replay: 'none',
    });
    const job$ = pullFrom(rows).pipe(
      distinct((row) => row.id),
      batch({ count: 100 }),
      solveWith(worker, { journal }),
    );
    expect(await saved(job$)).toEqual([rows.slice(0, 100)]);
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

describe.skipIf(process.platform === 'win32')('the command with a journal', () => {
  const RUN = 'rearguard run worker.js tasks.ndjson --journal job.journal';
  const failed = (text: string) => ({ code: 1, stderr: expect.stringContaining(text) });

  function newJob() {
    const home = projectWith({
      'worker.js': `export default (task) => { if (task < 0) throw new Error('negative'); return task; };`,
    });
    return {
      run(flags: string, tasks: unknown[]) {
        writeFileSync(join(home, 'tasks.ndjson'), tasks.map((task) => `${JSON.stringify(task)}\n`).join(''));
        return start('sh', ['-c', `${RUN} ${flags}`], home, { PATH }).ended;
      },
      editWorker: () => appendFileSync(join(home, 'worker.js'), '\n// edited'),
      output: () => readFileSync(join(home, 'out.ndjson'), 'utf8').trimEnd().split('\n').sort(),
    };
  }

  it('fails after a line was corrected, until --skip-changed or --incremental', async () => {
    const { run, output } = newJob();
    await run('--output out.ndjson --resume', [1, 2]);
    expect(await run('--output out.ndjson --resume', [1, 3])).toMatchObject(failed('--incremental'));
    expect(await run('--output out.ndjson --resume --skip-changed', [1, 3])).toMatchObject({ code: 0 });
    expect(output()).toEqual(['1', '2', '3']);
    expect(await run('--output out.ndjson --incremental', [1, 3])).toMatchObject({ code: 0 });
    expect(output()).toEqual(['1', '3']);
  });

  it('fails after the worker was edited, until --force or --incremental', async () => {
    const { run, editWorker } = newJob();
    await run('--output out.ndjson --resume', [1]);
    editWorker();
    expect(await run('--output out.ndjson --resume', [1])).toMatchObject(failed("the worker's code has changed"));
    expect(await run('--output out.ndjson --resume --force', [1])).toMatchObject({ code: 0 });
    editWorker();
    expect(await run('--output out.ndjson --incremental', [1])).toMatchObject({
      code: 0,
      stderr: expect.stringContaining('All tasks run again'),
    });
  });

  it('stops at a bad line in every run with --fail-fast, until a run without it has stored the failure', async () => {
    const { run } = newJob();
    expect(await run('--resume --fail-fast', [-1])).toMatchObject(failed('negative'));
    expect(await run('--resume --fail-fast', [-1])).toMatchObject(failed('negative'));
    expect(await run('--resume', [-1, 2])).toMatchObject({ code: 3, stdout: '2\n' });
    expect(await run('--resume --fail-fast', [-1, 2, 3])).toMatchObject({ code: 3, stdout: '3\n' });
  });
});

const DIGITS = '7'.repeat(100_001);

it.skipIf(process.platform === 'win32').each([
  ['rearguard run worker.js pairs.json --format ndjson', '[1,2]\n[3,4]\n'],
  ['(echo; cat orders.json) | rearguard run worker.js', '[{"id":1},{"id":2}]\n'],
  ['rearguard run worker.js orders.json', '{"id":1}\n{"id":2}\n'],
  ['rearguard run worker.js firms.csv --no-quotes', '{"id":"1","name":"\\"Nord\\" Ltd"}\n'],
  ['echo "\\"$digits\\"" | rearguard run worker.js', `"${DIGITS}"\n`],
])('the command reads its input as the changelog says: %s', async (command, stdout) => {
  expect(read('CHANGELOG.md')).toContain(`\n${command}\n`);
  const home = projectWith({
    'worker.js': 'export default (task) => task;',
    'pairs.json': '[1,2]\n[3,4]\n',
    'orders.json': '[{"id":1},{"id":2}]',
    'firms.csv': 'id,name\n1,"Nord" Ltd\n',
  });
  const { ended } = start('sh', ['-c', `${command} --size 1`], home, { PATH, digits: DIGITS });
  expect(await ended).toMatchObject({ code: 0, stdout });
});

it('a stopped job reaches its cleanup, and the code after it', async () => {
  warnings();
  const pool = createPool(worker, { size: 1, queueCapacity: 2 });
  const job$ = pullFrom(numbers(100)).pipe(solveWith(pool));
  const print = vi.fn(() => void pool.close());
  const database = { end: vi.fn(async () => {}) };
  try {
    await job$.forEach(print);
  } catch (error) {
    if (!(error instanceof PoolClosedError)) throw error;
  } finally {
    await database.end();
  }
  expect(print.mock.calls.length).toBeLessThan(100);
  expect(database.end).toHaveBeenCalledOnce();
});

/** Runs a program, which has a `pool` whose worker file is `worker`. */
function runWithPool(main: string, worker = 'export default (task) => task;') {
  const home = projectWith({
    'worker.js': worker,
    'main.js': `
      import { createPool, drainOnSignals, pullFrom, solveWith, workerPool } from 'rearguard';
      const worker = new URL('./worker.js', import.meta.url);
      const pool = createPool(worker, { size: 1, queueCapacity: 2 });
      ${main}`,
  });
  return start('node', ['main.js'], home).ended;
}

const SILENT = { code: 0, stdout: '', stderr: '' };
const failedWith = (text: string) => ({ code: 1, stderr: expect.stringContaining(text) });

describe('onInterrupted', () => {
  it('keeps the exit code at 0 for a subscriber without an error callback', async () => {
    const run = (job: string) =>
      runWithPool(`
        function* poll() { for (;;) yield 1; }
        const print = () => void pool.close();
        ${job}`);
    expect(await run('pullFrom(poll).pipe(solveWith(pool)).subscribe(print);')).toMatchObject(
      failedWith('INTERRUPTED'),
    );
    expect(await run('pullFrom(poll).pipe(solveWith(pool, { onInterrupted() {} })).subscribe(print);')).toEqual(SILENT);
  });

  it('flushes a buffer behind a hand-written operator', async () => {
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
});

describe.skipIf(process.platform === 'win32')('after a signal', () => {
  it('a later job runs only once the exit code is cleared', async () => {
    const run = (ending: string) =>
      runWithPool(`
        function* endless() { for (;;) yield 1; }
        const [first$, second$] = [endless, ['a']].map((scheduler) =>
          workerPool({ scheduler, worker, size: 1, onInterrupted() {} }));
        drainOnSignals(first$);
        drainOnSignals(second$);
        let results = 0;
        await first$.forEach(() => ++results === 1 && process.kill(process.pid, 'SIGTERM'));
        const print = (result) => console.log(result);
        ${ending}`);
    expect(await run('await second$.forEach(print);')).toEqual({ ...SILENT, code: 143 });
    expect(await run('process.exitCode = 0; await second$.forEach(print);')).toEqual({ ...SILENT, stdout: 'a\n' });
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

it('a rejection in a worker fails the program, unless it is caught', async () => {
  const run = (call: string) =>
    runWithPool(
      'await pool.run(1);',
      `const sendMetrics = async () => { throw new Error('offline'); };
      export default (task) => { ${call} };`,
    );
  expect(await run('void sendMetrics(task);')).toMatchObject(failedWith('UnhandledRejectionError'));
  expect(await run('sendMetrics(task).catch(() => {});')).toEqual(SILENT);
});

it('terminate() sets the exit code if teardown fails, unless that catches its error', async () => {
  const run = (teardown: string) =>
    runWithPool(
      'await pool.run(1); await pool.terminate();',
      `import { exposeSolver } from 'rearguard/worker';
      const connection = { async end() { throw new Error('closed already'); } };
      ${teardown}
      export default exposeSolver((task) => task, { teardown });`,
    );
  expect(await run('const teardown = () => connection.end();')).toMatchObject(failedWith('UNREPORTED_ERROR'));
  expect(await run('const teardown = () => connection.end().catch(() => {});')).toEqual(SILENT);
});

it('a URL is refused, and its text arrives', async () => {
  const run = (call: string) =>
    runWithPool(
      `const url = new URL('https://example.com/'); ${call}`,
      'export default ({ url }) => console.log(url);',
    );
  expect(await run('await pool.run({ url });')).toMatchObject(failedWith('DataCloneError'));
  expect(await run('await pool.run({ url: url.href });')).toEqual({ ...SILENT, stdout: 'https://example.com/\n' });
});

it('a buffer moves again once the memory of WebAssembly is off the transfer list', async () => {
  const run = (returning: string) =>
    runWithPool(
      'await pool.run(0); console.log(await pool.run(1));',
      `import { exposeSolver, transfer } from 'rearguard/worker';
      const pixels = new Uint8Array(2 ** 20);
      const heap = new Uint8Array(new WebAssembly.Memory({ initial: 16 }).buffer);
      export default exposeSolver((isSecond) => {
        if (isSecond) return pixels.buffer.detached ? 'moved' : 'copied';
        ${returning}
      });`,
    );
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

describe('a worker whose teardown clears its timer', () => {
  function run(ending: string) {
    const home = projectWith({
      'heartbeat.worker.js': `
        import { writeFile } from 'node:fs/promises';
        import { exposeSolver } from 'rearguard/worker';
        const solve = (task) => task;
        const writeHeartbeat = () => writeFile('heartbeat', '');
        const timer = setInterval(writeHeartbeat, 50);
        export default exposeSolver(solve, { teardown: () => clearInterval(timer) });`,
      'main.js': `
        import { createPool } from 'rearguard';
        const pool = createPool(new URL('./heartbeat.worker.js', import.meta.url), { size: 1 });
        await pool.run(1);
        ${ending}`,
    });
    return start('node', ['main.js'], home).ended;
  }

  it('stops without a warning', async () => {
    expect(await run('await pool.close();')).toEqual({ code: 0, stdout: '', stderr: '' });
  });

  it('is needed, or an unclosed pool ends the program with an error', async () => {
    const poller = `
      import { writeFile } from 'node:fs/promises';
      setInterval(() => writeFile('heartbeat', ''), 10);
      export default (task) => task;`;
    const main = 'await createPool(worker, { size: 1, stopTimeout: 500 }).run(1);';
    expect(await runWithPool(main, poller)).toMatchObject(failedWith('TeardownError'));
  });

  it('lets a listener of beforeExit run once if nobody closes the pool', async () => {
    const ending = `
      const printSummary = () => console.log('summary');
      process.once('beforeExit', printSummary);`;
    expect(await run(ending)).toEqual({ code: 0, stdout: 'summary\n', stderr: '' });
  });
});

describe.skipIf(process.platform === 'win32')('the files of a job', () => {
  /** Returns a function that runs lines of the changelog in a new project. */
  function newShell() {
    const home = projectWith({
      'tax.worker.js': `export default (task) => { if (task < 0) throw new Error('negative'); return task; };`,
      'orders.ndjson': '1\n-25\n',
      'job.js': `
        import { saveWith, workerPool } from 'rearguard';
        import { fileJournal } from 'rearguard/journal';
        const worker = new URL('./tax.worker.js', import.meta.url);
        const journal = fileJournal('job.journal', { id: String, replay: 'none' });
        workerPool({ scheduler: [1], worker, journal }).pipe(saveWith((result) => console.log(result))).subscribe();`,
    });
    function run(lines: string) {
      expect(read('CHANGELOG.md')).toContain(`\n${lines}\n`);
      return start('sh', ['-c', lines], home, { PATH }).ended;
    }
    return { run, pathOf: (file: string) => join(home, file) };
  }

  it('the copy of a journal has its finished tasks', async () => {
    const { run, pathOf } = newShell();
    await run('node job.js');
    expect(await run('mkdir backup && cp job.journal* backup/\nnode job.js')).toEqual(SILENT);
    expect(await readJournal(pathOf('backup/job.journal')).summary()).toMatchObject({ done: 1 });
  });

  it.each([
    ['600', 'node job.js'],
    ['640', 'touch job.journal && chmod 640 job.journal\nnode job.js'],
  ])('a journal has mode %s after %j', async (mode, lines) => {
    const { run, pathOf } = newShell();
    expect(await run(lines)).toEqual({ ...SILENT, stdout: '1\n' });
    expect((statSync(pathOf('job.journal')).mode & 0o777).toString(8)).toBe(mode);
  });

  it('a failed task is in the file of --dead, and only its position is in the log', async () => {
    const { run, pathOf } = newShell();
    await run('rearguard run tax.worker.js orders.ndjson 2> failed.log');
    const log = readFileSync(pathOf('failed.log'), 'utf8');
    expect(log).toContain('orders.ndjson:2');
    expect(log).not.toContain('-25');

    await run('rearguard run tax.worker.js orders.ndjson --dead failed.ndjson');
    const letter = JSON.parse(readFileSync(pathOf('failed.ndjson'), 'utf8'));
    expect(letter).toMatchObject({ task: -25, error: { message: 'negative' } });
  });
});

it("a scheduler's thread holds up the end of its job, unless it clears its timer", async () => {
  /** Returns the milliseconds from the only result to the end of the job. */
  async function delayOf(scheduler: string, stopTimeout: number) {
    const home = projectWith({
      'worker.js': 'export default (task) => task;',
      'rows.worker.js': `
        import { writeFile } from 'node:fs/promises';
        import { exposeScheduler } from 'rearguard/worker';
        const rows = ['a'];
        const writeHeartbeat = () => writeFile('heartbeat', '');
        const timer = setInterval(writeHeartbeat, 50);
        ${scheduler}`,
      'main.js': `
        import { fromThread, workerPool } from 'rearguard';
        const scheduler = fromThread(new URL('./rows.worker.js', import.meta.url));
        const worker = new URL('./worker.js', import.meta.url);
        let resultAt;
        await workerPool({ scheduler, worker, size: 1, stopTimeout: ${stopTimeout} }).forEach(() => (resultAt = Date.now()));
        console.log(Date.now() - resultAt);`,
    });
    const ending = await start('node', ['main.js'], home).ended;
    expect(ending).toMatchObject({ code: 0, stderr: '' });
    return Number(ending.stdout);
  }
  const before = 'export default exposeScheduler(function* () { yield* rows; });';
  const after = `
    export default exposeScheduler(function* () {
      try {
        yield* rows;
      } finally {
        clearInterval(timer);
      }
    });`;
  expect(await delayOf(before, 3_000)).toBeGreaterThan(1_000);
  expect(await delayOf(after, 20_000)).toBeLessThan(10_000);
});

it('mapAsync passes on a wrapped Subject, and runs a promised Observable', async () => {
  const [ids$, rows$, subject] = [of('a'), of('row'), new Subject<string>()];
  const subjectOf = (_id: string) => subject;
  const post$ = (row: string) => of(`posted ${row}`);
  const wrapped$ = ids$.pipe(mapAsync(async (id) => ({ updates$: subjectOf(id) })));
  const posted$ = rows$.pipe(mapAsync(async (row) => post$(row)));
  expect(await collect(posted$)).toEqual(['posted row']);
  expect(await collect(wrapped$)).toEqual([{ updates$: subject }]);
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

it('the error of a getter among the options passes unchanged', () => {
  class MissingSetting extends Error {}
  const options = {
    get size(): number {
      throw new MissingSetting();
    },
  };
  expect.assertions(1);
  try {
    createPool(worker, options);
  } catch (error) {
    const isMissing = error instanceof MissingSetting;
    expect(isMissing).toBe(true);
  }
});

it('the built-in AbortController cancels a task with its reason', async () => {
  const pool = createPool(worker);
  onTestFinished(() => pool.close());
  const controller = new AbortController();
  const result = pool.run('a', { signal: controller.signal });
  controller.abort();
  await expect(result).rejects.toMatchObject({ name: 'AbortError' });
});
