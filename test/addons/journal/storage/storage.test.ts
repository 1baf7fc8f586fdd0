import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import fs, {
  existsSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { dirname, join } from 'node:path';
import { createPool, workerPool } from 'rearguard';
import { fileJournal, JournalError, readJournal } from 'rearguard/journal';
import { inlineWorker } from 'rearguard/testing';
import { lastValueFrom, take, toArray } from 'rxjs';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { Database } from '../../../../src/addons/journal/storage/connection.js';
import { inVirtualTime, wait } from '../../../support/fake-time.js';
import {
  acknowledged,
  copyJournal,
  failWrites,
  folder,
  job,
  numbered,
  saving,
  sql,
  type Task,
} from '../../../support/journaled.js';
import { expectNothingLeftBehind } from '../../../support/leaks.js';
import { describeOnPosix, itOnPosix } from '../../../support/posix.js';
import { solveOn } from '../../../support/solve-on.js';
import { waitUntil } from '../../../support/wait-for.js';

describe('disk errors', () => {
  expectNothingLeftBehind();

  const scheduler = numbered(40);
  const all = scheduler(0) as number[];

  it('a failed write ends the run, delivers nothing that is not stored, and leaves a journal that resumes', async () => {
    const { run, path } = job({ scheduler, batchSize: 4 });
    await run({ scheduler: numbered(0) });
    const repair = failWrites(path, 10);
    const first = await run();
    expect(first.error).toBeInstanceOf(JournalError);
    expect(String(first.error)).toMatch(/cannot be written: no space/);
    const { done } = await readJournal(path).summary();
    expect(first.results).toHaveLength(done);
    repair();
    expect((await run()).ran).toEqual(all.slice(done));
  });

  it('flushes each write after syncInterval, even during a slow flush, and ends the run if a flush fails', async () => {
    const pending: ((error: Error) => void)[] = [];
    const flush = vi.spyOn(fs, 'fdatasync').mockImplementation((_, done) => void pending.push(done));
    syncBuiltinESMExports();
    onTestFinished(() => {
      flush.mockRestore();
      syncBuiltinESMExports();
    });
    const { error } = await job({ scheduler, journal: { syncInterval: 1 } }).run({
      async solve(task, { signal }) {
        await waitUntil(() => signal.aborted || pending.length >= Number(task));
        if (Number(task) >= 2) for (const reject of pending) reject(new Error('EIO'));
      },
    });
    for (const reject of pending) reject(new Error('EIO'));
    expect(String(error)).toMatch(/^JournalError: .* cannot be written: EIO/);
  });

  it('a finished job is a single file, also after it was read', async () => {
    const { run, path } = job({ scheduler });
    await run();
    await readJournal(path).summary();
    expect(readdirSync(dirname(path))).toEqual(['job.journal']);
  });

  it('after a row was deleted, its task and its child tasks are executed again, and nothing else is lost', async () => {
    const path = join(folder(), 'job.journal');
    const tasks = ['a', 'b', 'c', 'd'];
    let ran: string[] = [];
    const run = (count: number): Promise<string[]> => {
      ran = [];
      const worker = inlineWorker((task: string, { enqueue }) => {
        ran.push(task);
        for (const child of task.length === 1 ? ['1', '2'] : []) enqueue(task + child);
        return task;
      });
      const options = { scheduler: tasks, size: 1, journal: fileJournal(path, { id: String, replay: 'none' }) };
      return lastValueFrom(workerPool({ ...options, worker }).pipe(saving(), take(count), toArray()));
    };
    // Each run records what its consumer has received, and leaves some results undelivered.
    const taken = [...(await run(2)), ...(await run(2)), ...(await run(3)), ...(await run(2))];
    copyJournal(path, `${path}.copy`);
    const done = sql(path, "SELECT task ->> '$' FROM outcomes").map(String);
    expect(done.length).toBeGreaterThanOrEqual(taken.length);
    for (const task of done) {
      copyJournal(`${path}.copy`, path);
      sql(path, `DELETE FROM outcomes WHERE task ->> '$' = '${task}'`);
      const rest = await run(100);
      expect(ran.filter((each) => done.includes(each) && !each.startsWith(task))).toEqual([]);
      expect(ran).toContain(task);
      expect([...new Set([...taken, ...rest])].sort()).toEqual(tasks.flatMap((each) => [each, `${each}1`, `${each}2`]));
      expect([await run(100), ran]).toEqual([[], []]);
    }
  });

  describe("a file that is not this job's journal is left unchanged:", () => {
    it.each<[string, (path: string) => unknown, string]>([
      ['another format', (path) => writeFileSync(path, 'a,b,c\n1,2,3\n'), 'is not a rearguard journal'],
      ['a single byte', (path) => writeFileSync(path, '1'), 'is not a rearguard journal'],
      ['another database', (path) => sql(path, 'PRAGMA application_id = 0'), 'is not a rearguard journal'],
      [
        'a newer format',
        (path) => sql(path, 'PRAGMA user_version = 9'),
        'has format 9, and this version of rearguard reads 8',
      ],
    ])('%s', async (_, change, message) => {
      const { run, path } = job({ scheduler });
      await run({ scheduler: numbered(0) });
      change(path);
      const text = readFileSync(path, 'utf8');
      const { error, ran } = await run();
      expect(error).toBeInstanceOf(JournalError);
      expect(String(error)).toContain(message);
      expect(ran).toEqual([]);
      expect(readFileSync(path, 'utf8')).toBe(text);
      expect(existsSync(`${path}.lock`)).toBe(false);
    });

    it.each([
      ['another job', { journal: { job: 'other' } }, '[a function], not [a function, other]'],
      ['another identity', { id: String }, 'was created with no id option and cannot be resumed with it'],
    ])('%s', async (_, options, message) => {
      const { run, path } = job({ scheduler: numbered(2) });
      await run();
      const before = readFileSync(path, 'utf8');
      expect(String((await run(options)).error)).toContain(message);
      expect(readFileSync(path, 'utf8').startsWith(before)).toBe(true);
    });
  });

  it('reading a file that is not a journal fails with an explanation', async () => {
    const path = join(folder(), 'orders.ndjson');
    writeFileSync(path, '{"order":1}\n');
    const advice = 'is not a rearguard journal, or its header is corrupt: check the path';
    await expect(readJournal(path).summary()).rejects.toThrow(advice);
  });

  it('reading an empty file says that the journal is empty', async () => {
    const path = join(folder(), 'job.journal');
    writeFileSync(path, '');
    await expect(readJournal(path).summary()).rejects.toThrow(`the journal ${path} is empty`);
  });

  describe('an unusable journal path causes an error with advice:', () => {
    type Row = [title: string, name: string, prepare: (path: string) => void, message: string];

    async function expectAdvice(...[, name, prepare, message]: Row): Promise<void> {
      const path = join(folder(), name);
      prepare(path);
      const journal = fileJournal(path, { replay: 'none' });
      const pool$ = workerPool({ scheduler, worker: inlineWorker((task: number) => task), journal });
      const error = await lastValueFrom(pool$.pipe(saving())).then(String, (error: Error) => error);
      expect(error).toBeInstanceOf(JournalError);
      expect(String(error)).toContain(path);
      expect(String(error)).toContain(message);
    }

    it.each<Row>([
      ['a folder that does not exist', 'no/such.journal', () => undefined, 'create the folder '],
      ['a folder', 'here', (path) => mkdirSync(path), 'because it is a directory or a device: specify a file path'],
    ])('%s', expectAdvice);

    itOnPosix.each<Row>([
      ['a device', 'null', (path) => symlinkSync('/dev/null', path), 'because it is a directory or a device'],
      ['a link to itself', 'loop', (path) => symlinkSync(path, path), 'cannot be found: ELOOP'],
    ])('%s', expectAdvice);
  });

  itOnPosix(
    'a symbolic link is followed, also to a file that does not exist yet, and both names have one lock',
    async () => {
      const home = folder();
      const [file, link] = [join(home, 'file'), join(home, 'link')];
      symlinkSync('file', link);
      const pool = createPool(
        inlineWorker((task: number) => task),
        { size: 1 },
      );
      const first = lastValueFrom(
        solveOn(pool, scheduler, { journal: fileJournal(link, { replay: 'none' }) }).pipe(saving(), toArray()),
      );
      const second = lastValueFrom(solveOn(pool, scheduler, { journal: fileJournal(file, { replay: 'none' }) }));
      await expect(second).rejects.toThrow('is in use by another run');
      expect(await first).toHaveLength(40);
      expect(lstatSync(link).isSymbolicLink()).toBe(true);
      expect((await readJournal(file).summary()).done).toBe(40);
      await pool.close();
    },
  );

  itOnPosix('a relative link in a linked folder leads to the file that the operating system would create', async () => {
    const home = folder();
    mkdirSync(join(home, 'releases', 'first'), { recursive: true });
    symlinkSync(join('releases', 'first'), join(home, 'current'));
    const link = join(home, 'current', 'job.journal');
    symlinkSync(join('..', 'job.journal'), link);
    const worker = inlineWorker((task: number) => task);
    await lastValueFrom(
      workerPool({ scheduler, worker, journal: fileJournal(link, { replay: 'none' }) }).pipe(saving()),
    );
    expect((await readJournal(link).summary()).done).toBe(40);
    expect(readdirSync(home).sort()).toEqual(['current', 'releases']);
  });

  itOnPosix.each(['current/../job.journal', 'link'])('`..` leaves the real folder of a link: %s', async (name) => {
    const home = folder();
    mkdirSync(join(home, 'releases', 'first'), { recursive: true });
    symlinkSync('releases/first', join(home, 'current'));
    symlinkSync('current/../job.journal', join(home, 'link'));
    const path = `${home}/${name}`;
    const solve = vi.fn((task: number) => task);
    const run = () =>
      workerPool({ scheduler, worker: inlineWorker(solve), journal: fileJournal(path, { replay: 'none' }) });
    await lastValueFrom(run().pipe(saving()));
    await lastValueFrom(run().pipe(saving()), { defaultValue: undefined });
    expect(solve).toHaveBeenCalledTimes(40);
    expect((await readJournal(path).summary()).done).toBe(40);
    expect(readdirSync(home).sort()).toEqual(['current', 'link', 'releases']);
  });

  describe('one run at a time', () => {
    it('a second run in the same process is rejected, and the first one continues', async () => {
      const path = join(folder(), 'job.journal');
      const journal = fileJournal(path, { replay: 'none' });
      const pool = createPool(
        inlineWorker((task: number) => task),
        { size: 1 },
      );
      const first = lastValueFrom(solveOn(pool, scheduler, { journal }).pipe(saving(), toArray()));
      await expect(lastValueFrom(solveOn(pool, scheduler, { journal }))).rejects.toThrow(
        `${path} is in use by another run`,
      );
      expect(await first).toHaveLength(40);
      await pool.close();
    });

    itOnPosix('a run whose lock was deleted stores and delivers nothing once another run has started', async () => {
      const { run, path } = job({ scheduler: numbered(5) });
      const { error, results } = await run({
        async solve(task) {
          if (task !== 2) return task;
          await waitUntil(() => sql(path, 'SELECT seq FROM outcomes').length === 2);
          rmSync(`${path}.lock`);
          await run();
          return task;
        },
      });
      expect(String(error)).toMatch(/^JournalError: this run has lost the lock of the journal /);
      expect(results).toEqual([0, 1]);
      expect(sql(path, "SELECT result ->> '$' FROM outcomes").flat()).toEqual([0, 1, '2!', '3!', '4!']);
    });

    async function expectLockedUntilKilled(signal?: NodeJS.Signals): Promise<void> {
      const { run, path } = job({ scheduler: numbered(2) });
      const options = { path, count: 1, size: 1, isInline: true, special: { 0: { blocksMs: 60_000 } } };
      const child = spawn(process.execPath, [
        join(import.meta.dirname, '../../../fixtures/poison-job.mjs'),
        JSON.stringify(options),
      ]);
      onTestFinished(() => void child.kill('SIGKILL'));
      // A run creates the write-ahead log only once it holds the lock.
      await waitUntil(() => existsSync(`${path}-wal`));
      if (signal) child.kill(signal);
      expect(String((await run()).error)).toContain('is in use by another run');
      child.kill('SIGKILL');
      await once(child, 'close');
      expect(await run()).toMatchObject({ ran: [0, 1], error: undefined });
    }

    it('another process keeps the journal locked until it is killed', () => expectLockedUntilKilled());

    itOnPosix('a suspended process keeps the journal locked until it is killed', () =>
      expectLockedUntilKilled('SIGSTOP'),
    );
  });

  describeOnPosix('a job that releases its POSIX locks by reading the files of its journal', () => {
    /** Runs five tasks. The third reads the files, and then runs `program` in another process. */
    async function runWith(program: string) {
      const { run, path } = job({ scheduler: numbered(5), journal: { syncInterval: 'always' } });
      const { error, results } = await run({
        async solve(task) {
          if (task !== 2) return task;
          await waitUntil(() => sql(path, 'SELECT seq FROM outcomes').length === 2);
          for (const suffix of ['', '-wal', '-shm', '.lock']) readFileSync(path + suffix);
          execFileSync(process.execPath, ['--input-type=module', '--eval', program, path]);
          return task;
        },
        killAfter: 4,
      });
      return { error, results, remaining: (await run()).ran };
    }

    it('keeps its outcomes if another process calls readJournal', async () => {
      const program = `import { readJournal } from 'rearguard/journal';
      await readJournal(process.argv[1]).summary();`;
      expect(await runWith(program)).toEqual({ error: undefined, results: [0, 1, 2, 3], remaining: [4] });
    });

    it('fails without losing an outcome if another SQLite client deletes the write-ahead log', async () => {
      const program = `import { DatabaseSync } from 'node:sqlite';
      const database = new DatabaseSync(process.argv[1]);
      database.exec('SELECT count(*) FROM outcomes');
      database.close();`;
      expect(await runWith(program)).toMatchObject({
        error: { name: 'JournalError', message: expect.stringContaining('-wal was deleted during the run') },
        results: [0, 1],
        remaining: [2, 3, 4],
      });
    });
  });
});

it("has SQLite flush each commit fully with syncInterval: 'always', which on macOS takes fullfsync", async () => {
  // These settings belong to a connection, so no other one can read them.
  const transaction = vi.spyOn(Database.prototype, 'transaction');
  onTestFinished(() => transaction.mockRestore());
  const { results } = await job({ scheduler: numbered(1), journal: { syncInterval: 'always' } }).run({
    solve() {
      const database = transaction.mock.contexts.at(-1) as Database;
      return ['synchronous', 'fullfsync'].map((name) => database.value(`PRAGMA ${name}`));
    },
  });
  const FULL = 2;
  expect(results).toEqual([[FULL, 1]]);
});

it('saves acknowledgements every 50 ms, not after each result', () =>
  inVirtualTime(async () => {
    const { run, path } = job({ scheduler: numbered(0), solve: () => wait(1) });
    await run();
    sql(path, 'CREATE TABLE saves (value TEXT)');
    sql(
      path,
      "CREATE TRIGGER saved AFTER INSERT ON meta WHEN new.key = 'delivery' BEGIN INSERT INTO saves VALUES (new.value); END",
    );
    await run({ scheduler: numbered(225) });
    expect(acknowledged(path)).toBe(225);
    // Four intervals pass, and closing the journal saves the rest.
    expect(sql(path, 'SELECT value FROM saves')).toHaveLength(5);
  }));

describe('a corrupt journal', () => {
  expectNothingLeftBehind();

  function flipBit(path: string, find: (bytes: Buffer) => number): void {
    const bytes = readFileSync(path);
    const offset = find(bytes);
    bytes[offset] = bytes.readUInt8(offset) ^ 1;
    writeFileSync(path, bytes);
  }

  const pageOf = (path: string, name: string): number =>
    Number(sql(path, `SELECT (rootpage - 1) * 4096 FROM sqlite_schema WHERE name = '${name}'`)[0]?.[0]);

  const fruit = { scheduler: ['apple', 'banana', 'cherry'], id: String };

  it.each<[string, (path: string) => unknown]>([
    ['a flipped bit in the header', (path) => flipBit(path, () => 0)],
    ['a flipped bit in the type of a page', (path) => flipBit(path, () => 4096)],
    ['a flipped bit in the row count of a page', (path) => flipBit(path, () => 4100)],
    ['a flipped bit in a result', (path) => flipBit(path, (bytes) => bytes.indexOf('banana!'))],
    ['a flipped bit in an id', (path) => flipBit(path, (bytes) => bytes.indexOf('banana'))],
    ['a flipped bit in the index', (path) => flipBit(path, () => pageOf(path, 'outcomes_number'))],
    ['a flipped bit in the job', (path) => flipBit(path, (bytes) => bytes.indexOf('a function'))],
    ['a flipped bit in the name of a column', (path) => flipBit(path, (bytes) => bytes.indexOf('status'))],
    ['an edited row', (path) => sql(path, "UPDATE outcomes SET status = 'failed' WHERE seq = 1")],
    ['a truncated file', (path) => truncateSync(path, 10_000)],
  ])('%s is reported before anything runs, and the file is left as it is', async (_, damage) => {
    const { run, path } = job(fruit);
    await run();
    damage(path);
    const before = readFileSync(path);
    const { error, ran, results } = await run({ scheduler: ['date'], journal: { replay: 'results' } });
    expect([error, ran, results, readFileSync(path).equals(before)]).toEqual([expect.any(JournalError), [], [], true]);
    expect(String(error)).toContain('is corrupt');
    expect(error).toMatchObject({ name: 'JournalError', code: 'REARGUARD_JOURNAL_ERROR', path });
    await expect(readJournal(path).summary()).rejects.toThrow((error as Error).message);
  });

  it.each([
    ['an acknowledgement', "UPDATE meta SET value = json_set(value, '$.through', 9) WHERE key = 'delivery'"],
    ['a child task', "UPDATE child_tasks SET task = '5'"],
  ])('a change to %s is reported', async (_, statement) => {
    const { run, path } = job({ scheduler: numbered(1), solve: (task, { enqueue }) => task === 0 && void enqueue(4) });
    await run({ killAfter: 1 });
    sql(path, statement);
    expect(await run()).toMatchObject({ ran: [], error: { message: expect.stringContaining('is corrupt') } });
  });

  it('a journal that is large enough to be checked in a thread resumes, and its corruption is reported', async () => {
    const { run, path } = job({ ...fruit, solve: (task) => String(task).repeat(200_000) });
    await run();
    expect(await run({ scheduler: ['apple', 'date'] })).toMatchObject({ ran: ['date'], error: undefined });
    expect((await readJournal(path).summary()).done).toBe(4);
    expect(readdirSync(dirname(path))).toEqual(['job.journal']);
    flipBit(path, () => pageOf(path, 'outcomes_number'));
    expect(await run()).toMatchObject({ ran: [], error: { message: expect.stringContaining('is corrupt') } });
    await expect(readJournal(path).summary()).rejects.toThrow('is corrupt');
  });

  it('the error for a corrupt outcome contains the statement that repairs the job', async () => {
    const { run, path } = job(fruit);
    await run();
    flipBit(path, (bytes) => bytes.indexOf('cherry!'));
    sql(path, String(/DELETE .*/.exec(String((await run()).error))));
    expect(await run()).toMatchObject({ ran: ['cherry'], results: ['cherry!'], error: undefined });
  });

  it.each<[string, (log: Buffer, offset: number) => Buffer]>([
    ['missing', (log, offset) => log.subarray(0, offset)],
    ['zeros', (log, offset) => log.fill(0, offset)],
    ['partially written', (log, offset) => log.fill(0, offset, offset + 512)],
  ])('if the end of the log is %s after a power loss, only its tasks run again', async (_, damage) => {
    const { run, path } = job({ ...fruit, journal: { replay: 'results' } });
    await run({ killAfter: 3 });
    const log = readFileSync(`${path}-wal`);
    writeFileSync(`${path}-wal`, damage(log, log.indexOf('banana!')));
    expect(await run()).toMatchObject({ ran: ['banana', 'cherry'], results: ['apple!', 'banana!', 'cherry!'] });
  });
});

describe('the index of ids', () => {
  const scheduler = Array.from({ length: 2_500 }, (_, at) => `task ${at}`);
  const many = { scheduler, id: String, batchSize: 256 };

  it.each([
    ['is intact', 'SELECT 1', []],
    ['has entries of deleted rows', 'DELETE FROM outcomes WHERE seq < 1000', scheduler.slice(0, 1_000)],
  ])('finds exactly the finished tasks if it %s', async (_, change, expected) => {
    const { run, path } = job(many);
    await run();
    sql(path, change);
    expect(await run()).toMatchObject({ ran: expected, error: undefined });
  });

  it('names the temporary folder if that is full, in a new run and in a resumed one, and loses nothing', async () => {
    const { run } = job(many);
    const { exec } = Database.prototype;
    async function runWithFullFolder() {
      using _ = vi.spyOn(Database.prototype, 'exec').mockImplementation(function (this: Database, script) {
        exec.call(this, script.includes('CREATE TEMP') ? `${script}; PRAGMA temp.max_page_count = 4` : script);
      });
      return await run();
    }
    const full = { name: 'JournalError', message: expect.stringMatching(/is full.*temporary folder.*TMPDIR/) };
    const first = await runWithFullFolder();
    expect(first.error).toMatchObject(full);
    expect(new Set([...first.results, ...(await run()).results]).size).toBe(scheduler.length);
    expect(await runWithFullFolder()).toMatchObject({ ran: [], error: full });
  });

  it('finds every repeated id of one run', async () => {
    const { run } = job({ ...many, scheduler: [...scheduler, ...scheduler], journal: { duplicateIds: 'skip' } });
    expect((await run()).ran).toEqual(scheduler);
  });

  it('distinguishes ids with the same hash', async () => {
    const { run } = job({ id: String });
    await run({ scheduler: ['plumless'] });
    expect((await run({ scheduler: ['buckeroo', 'plumless'] })).ran).toEqual(['buckeroo']);
    expect(await run({ scheduler: ['buckeroo', 'plumless'] })).toMatchObject({ ran: [], error: undefined });
  });
});

describe('queries', () => {
  const read = (path: string): string => readFileSync(new URL(`../../../../docs/${path}`, import.meta.url), 'utf8');

  it('the queries in the guide work while the job runs', async () => {
    const queries = read('../examples/journal/journal-queries.sql').split('\n\n');
    const solve = (task: Task) => (task === 'bad' ? Promise.reject(new TypeError('no')) : { hash: String(task)[0] });
    const { run, path } = job({ scheduler: ['bad', 'a1', 'a2', 'c'], id: String, solve });
    let answers: string[][] = [];
    await run({
      processResult() {
        answers = queries.map((query) => sql(path, query).map((row) => row.join(' ')));
      },
    });
    const timings = Array(4).fill(expect.stringMatching(/^\w+ [\d.]+$/));
    expect(answers).toEqual([['done 3', 'failed 1'], ['TypeError: no 1'], timings, ['a a1,a2']]);
  });

  it('readJournal lets the event loop turn, so that a loop that polls it cannot starve a job', async () => {
    const { run, path } = job({ scheduler: numbered(1) });
    await run();
    const otherWork = vi.fn();
    setImmediate(otherWork);
    await readJournal(path).summary();
    expect(otherWork).toHaveBeenCalled();
  });

  it('the guide documents every column of an outcome', async () => {
    const { run, path } = job({ id: String });
    await run();
    const columns = sql(path, "SELECT name FROM pragma_table_info('outcomes')").flat();
    const [, schema = ''] = read('guides/checkpointing.md').split('### Schema');
    expect(columns).toContain('seq');
    expect(columns.filter((name) => !schema.includes(`\`${name}\``))).toEqual([]);
  });
});
