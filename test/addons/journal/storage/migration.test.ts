import { cpSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { saveWith, workerPool } from 'rearguard';
import { type FileJournalOptions, fileJournal, JournalError, type JournalRecord, readJournal } from 'rearguard/journal';
import { inlineWorker } from 'rearguard/testing';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { Database } from '../../../../src/addons/journal/storage/connection.js';
import { SCHEMA_VERSION } from '../../../../src/addons/journal/storage/schema.js';
import { INCREMENTAL, JOBS, nameOf, richValue, solve } from '../../../fixtures/journals/jobs.mjs';
import { allRunAgain, incrementalProject, NOT_RECORDED } from '../../../support/incremental-project.js';
import { copyJournal, folder, sql } from '../../../support/journaled.js';
import { fixture } from '../../../support/pools.js';

type JobName = keyof typeof JOBS;

const FIXTURES = fileURLToPath(fixture('journals'));
const FORMATS = Array.from({ length: SCHEMA_VERSION }, (_, at) => at + 1);
const JOB_NAMES = Object.keys(JOBS) as JobName[];

/** Returns the path of a copy of the journal that a release with this format has written. */
function storedJournal(format: number, name: JobName): string {
  const home = folder();
  cpSync(join(FIXTURES, `format-${format}`), home, { recursive: true });
  return join(home, `${name}.journal`);
}

/** Runs a job to its end. Returns the names of the tasks that ran, and the results that were saved, both sorted. */
async function run(path: string, name: JobName, otherOptions?: Partial<FileJournalOptions>) {
  const { options, scheduler } = JOBS[name];
  const ran: string[] = [];
  const saved: unknown[] = [];
  const worker = inlineWorker<unknown, unknown>((task, context) => {
    ran.push(nameOf(task));
    return solve(task, context);
  });
  const journal = fileJournal(path, { replay: 'none', ...options, ...otherOptions });
  await workerPool<unknown, unknown>({ scheduler, worker, size: 1, journal, deadLetters() {} })
    .pipe(saveWith((result) => void saved.push(result)))
    .forEach(() => {});
  return { ran: ran.sort(), saved: saved.sort() };
}

async function recordsOf(path: string): Promise<Record<string, JournalRecord>> {
  const records: Record<string, JournalRecord> = {};
  for await (const record of readJournal(path)) records[nameOf(record.task)] = record;
  return records;
}

/** Returns the results of each task, or `'failed'`. */
const outcomesOf = async (path: string): Promise<unknown> =>
  Object.fromEntries(
    Object.entries(await recordsOf(path)).map(([name, { status, results }]) => [
      name,
      status === 'done' ? results : status,
    ]),
  );

const schemaOf = (path: string) => ({
  format: sql(path, 'PRAGMA user_version')[0]?.[0],
  objects: sql(path, 'SELECT type, name, tbl_name, sql FROM sqlite_schema ORDER BY name'),
});

async function currentSchema() {
  const path = join(folder(), 'new.journal');
  await run(path, 'positions');
  return schemaOf(path);
}

/** Makes SQLite get its scripts one statement at a time, and calls `before` for each. Returns a function to stop. */
function beforeEachStatement(before: (statement: string) => void): () => void {
  const { exec } = Database.prototype;
  const spy = vi.spyOn(Database.prototype, 'exec').mockImplementation(function (this: Database, script) {
    for (const statement of script.split(';').filter((text) => text.trim())) {
      before(statement.trim());
      exec.call(this, statement);
    }
  });
  const stop = (): void => spy.mockRestore();
  onTestFinished(stop);
  return stop;
}

it('has the files of every format, which test/fixtures/journals/write.mjs writes for a new one', () => {
  const folders = readdirSync(FIXTURES).filter((name) => name.startsWith('format-'));
  expect(new Set(folders)).toEqual(new Set(FORMATS.map((format) => `format-${format}`)));
  for (const name of JOB_NAMES) {
    expect(FORMATS.map((format) => schemaOf(storedJournal(format, name)).format)).toEqual(FORMATS);
  }
});

describe.each(FORMATS)('a journal of format %i', (format) => {
  it.each(JOB_NAMES)('is read whole, and keeps its format: %s', async (name) => {
    const path = storedJournal(format, name);
    expect(await outcomesOf(path)).toEqual(JOBS[name].stored);
    expect(schemaOf(path)).toEqual(schemaOf(storedJournal(format, name)));
  });

  it('has its tasks, errors and counts, and reading them changes no byte', async () => {
    const path = storedJournal(format, 'ids');
    const bytes = readFileSync(path);
    const { 'rich task': rich, child, failing, crashing } = await recordsOf(path);
    expect(rich?.task).toEqual({ name: 'rich task', value: richValue() });
    expect(child?.task).toEqual({ name: 'child', due: new Date(1_700_000_000_000) });
    expect(crashing?.history.at(-1)?.error).toMatchObject({ name: 'WorkerLostError', exitCode: 3 });
    expect(failing?.history).toHaveLength(2);
    const thrown = failing?.history.at(-1)?.error.cause;
    expect(thrown).toBeInstanceOf(RangeError);
    expect(thrown).toMatchObject({ message: 'too far', code: 'E_FAR', limit: 7n, cause: { message: 'the root' } });
    expect(await readJournal(path).summary()).toMatchObject({ done: 10, failed: 2, pendingChildren: 1, runs: 1 });
    expect(readFileSync(path).equals(bytes)).toBe(true);
  });

  it.each(JOB_NAMES)('resumes with what is left, and then has the schema of a new one: %s', async (name) => {
    const path = storedJournal(format, name);
    expect(await run(path, name)).toEqual(JOBS[name].resumed);
    expect(await run(path, name)).toEqual({ ran: [], saved: [] });
    expect(await outcomesOf(path)).toMatchObject(JOBS[name].stored);
    expect(schemaOf(path)).toEqual(await currentSchema());
  });

  it('is refused by another job, which changes no byte', async () => {
    const path = storedJournal(format, 'ids');
    const bytes = readFileSync(path);
    await expect(run(path, 'ids', { job: 'another' })).rejects.toThrow('belongs to another job');
    expect(readFileSync(path).equals(bytes)).toBe(true);
  });
});

describe('an incremental journal', () => {
  const { files, scheduler, options } = INCREMENTAL;

  it.each(FORMATS.slice(4))('of format %i runs a task only after an edit', async (format) => {
    const { build, write, path, takeWarnings } = incrementalProject(files);
    cpSync(join(FIXTURES, `format-${format}`, 'incremental.journal'), path);
    const rebuild = () => build(scheduler, { journal: options });
    expect(await rebuild()).toEqual([]);
    write({ 'pages/b.txt': 'B' });
    expect(await rebuild()).toEqual(['page B!2']);
    write({ 'missing.txt': 'a ' });
    expect(await rebuild()).toEqual(['a page a!2', 'a page B!2']);
    expect(takeWarnings()).toEqual([allRunAgain('the worker has read missing.txt, which has changed')]);
  });

  it('of format 6 keeps its results with force, although the code has changed', async () => {
    const { build, path, takeWarnings } = incrementalProject({ ...files, 'worker.mjs': `${files['worker.mjs']}\n` });
    cpSync(join(FIXTURES, 'format-6', 'incremental.journal'), path);
    expect(await build(scheduler, { journal: { ...options, force: true } })).toEqual([]);
    expect(await build(scheduler, { journal: options })).toEqual([]);
    expect([schemaOf(path).format, takeWarnings()]).toEqual([SCHEMA_VERSION, []]);
  });

  it.each([
    [3, false],
    [3, true],
    [4, false],
    [4, true],
  ])('of format %i runs its tasks once more, and says why, with force: %s', async (format, force) => {
    const { build, path, takeWarnings } = incrementalProject(files);
    cpSync(join(FIXTURES, `format-${format}`, 'incremental.journal'), path);
    const rebuild = () => build(scheduler, { journal: { ...options, force } });
    expect([await rebuild(), await rebuild()]).toEqual([['page a!2', 'page b!2'], []]);
    expect(takeWarnings()).toEqual([allRunAgain(NOT_RECORDED)]);
  });

  it('of format 4 loses only its rows of files if a run resumes it without incremental', async () => {
    const { build, path } = incrementalProject(files);
    cpSync(join(FIXTURES, 'format-4', 'incremental.journal'), path);
    const results = await build(scheduler, { journal: { ...options, incremental: false } });
    expect([results, sql(path, 'SELECT count(*) FROM files')]).toEqual([[], [[0]]]);
  });
});

describe.each(FORMATS.slice(0, -1))('the migration from format %i', (format) => {
  it.each(JOB_NAMES)('leaves the old format or the new one if it is killed at any statement: %s', async (name) => {
    const path = storedJournal(format, name);
    const schemas = [schemaOf(storedJournal(format, name)), await currentSchema()];
    const killed: string[] = [];
    const stop = beforeEachStatement((statement) => {
      // The run sets the level of syncing when it starts, after the migration and before its first task.
      if (statement.includes('synchronous')) stop();
      const copy = join(folder(), 'killed.journal');
      copyJournal(path, copy);
      killed.push(copy);
    });
    await run(path, name);
    expect(new Set(killed.map((copy) => schemaOf(copy).format))).toEqual(new Set([format, SCHEMA_VERSION]));
    for (const copy of killed) {
      expect(schemas).toContainEqual(schemaOf(copy));
      expect(await run(copy, name)).toEqual(JOBS[name].resumed);
    }
  });

  it('leaves the old format if any statement fails, and the next run makes up for it', async () => {
    const steps: string[] = [];
    const stopListing = beforeEachStatement((statement) => {
      if (/^(CREATE(?! TEMP)|DROP|ALTER|DELETE FROM files|PRAGMA user_version)/.test(statement)) steps.push(statement);
    });
    await run(storedJournal(format, 'ids'), 'ids');
    stopListing();
    expect(steps.at(-1)).toBe(`PRAGMA user_version = ${SCHEMA_VERSION}`);
    for (const step of steps) {
      const path = storedJournal(format, 'ids');
      const schema = schemaOf(path);
      const repair = beforeEachStatement((statement) => {
        if (statement === step) throw new Error('no space');
      });
      await expect(run(path, 'ids')).rejects.toThrow('no space');
      repair();
      expect(schemaOf(path)).toEqual(schema);
      expect(await run(path, 'ids')).toEqual(JOBS.ids.resumed);
    }
  });
});

it('refuses a newer format in a run and in a reader, and changes no byte', async () => {
  const path = storedJournal(SCHEMA_VERSION, 'ids');
  sql(path, `PRAGMA user_version = ${SCHEMA_VERSION + 1}`);
  const bytes = readFileSync(path);
  for (const open of [() => run(path, 'ids', { force: true }), () => recordsOf(path)]) {
    const error = await open().catch((thrown: unknown) => thrown);
    expect(error).toBeInstanceOf(JournalError);
    expect(String(error)).toContain(`has format ${SCHEMA_VERSION + 1}, and this version of rearguard reads`);
  }
  expect(readFileSync(path).equals(bytes)).toBe(true);
});
