// How an incremental journal records what its workers read: through kills, edits during the run, and damage.
import { cpSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { Worker } from 'node:worker_threads';
import { saveWith } from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import { identity } from 'rxjs';
import { describe, expect, it } from 'vitest';
import { allRunAgain, incrementalProject, workerOf } from '../../../../support/incremental-project.js';
import { copyJournal, failWrites, sql } from '../../../../support/journaled.js';
import { all, fixture } from '../../../../support/pools.js';

const PAGES = ['a.txt', 'b.txt'];
const SITE = {
  'worker.mjs': workerOf("(page) => read(page) + ' ' + read('title.txt')"),
  'title.txt': 'old',
  'a.txt': 'a',
  'b.txt': 'b',
};

/** Builds the site, and calls `between` once the first outcome is stored, before the second task is read. */
function buildWithBreak({ job }: ReturnType<typeof incrementalProject>, between: () => void): Promise<unknown[]> {
  const saved = Promise.withResolvers<void>();
  async function* pages(): AsyncGenerator<string> {
    yield 'a.txt';
    await saved.promise;
    between();
    yield 'b.txt';
  }
  const save = saveWith((result: unknown) => {
    saved.resolve();
    return result;
  });
  return all(job(pages).pipe(save));
}

describe('an edit during the run', () => {
  it.each(['old', 'new'])('of a shared file runs all tasks again if the file ends up %s', async (title) => {
    const site = incrementalProject(SITE);
    expect(await buildWithBreak(site, () => site.write({ 'title.txt': 'new' }))).toEqual(['a old', 'b new']);
    site.write({ 'title.txt': title });
    expect([await site.build(PAGES), await site.build(PAGES)]).toEqual([[`a ${title}`, `b ${title}`], []]);
  });

  it('runs the tasks again that have read another version of their file', async () => {
    const site = incrementalProject(SITE);
    await buildWithBreak(site, () => site.write({ 'a.txt': 'A', 'b.txt': 'B' }));
    site.write({ 'b.txt': 'b' });
    expect(await site.build(PAGES)).toEqual(['A old', 'b old']);
  });

  it('of a loaded module runs all tasks again', async () => {
    const site = incrementalProject(SITE);
    const results = await buildWithBreak(site, () => site.write({ 'worker.mjs': workerOf('read') }));
    expect([results, await site.build(PAGES)]).toEqual([
      ['a old', 'b old'],
      ['a', 'b'],
    ]);
  });
});

it('has the files of an outcome as soon as it has the outcome, and ignores the log of a killed run', async () => {
  const site = incrementalProject(SITE);
  const killed = incrementalProject({ ...SITE, 'title.txt': 'new' });
  await buildWithBreak(site, () => {
    copyJournal(site.path, killed.path);
    cpSync(`${site.path}.reads`, `${killed.path}.reads`);
  });
  expect([await killed.build(PAGES), await killed.build(PAGES)]).toEqual([['a new', 'b new'], []]);
  expect(killed.takeWarnings()).toEqual([allRunAgain('the worker has read title.txt, which has changed')]);
});

it('still runs the task of a changed file if the run after the change has failed', async () => {
  const { build, write, path } = incrementalProject(SITE);
  await build(PAGES);
  write({ 'b.txt': 'B' });
  const repair = failWrites(path, 0);
  await expect(build(PAGES)).rejects.toThrow('no space');
  repair();
  expect(await build(PAGES)).toEqual(['B old']);
});

it('runs a task again that has timed out', async () => {
  const solver = "(page) => (read(page) === 'a' ? new Promise(() => {}) : read(page))";
  const { build, write } = incrementalProject({ ...SITE, 'worker.mjs': workerOf(solver) });
  expect(await build(['a.txt'], { timeout: 50, gracePeriod: 1, deadLetters() {} })).toEqual([]);
  write({ 'a.txt': 'mended' });
  expect(await build(['a.txt'])).toEqual(['mended']);
});

it.each(["hash = 'other'", "path = path || 'x'", "name = 'b.txt'", "stamp = '1'"])(
  'refuses a journal whose table files is damaged, and changes no byte: %s',
  async (damage) => {
    const { build, path } = incrementalProject(SITE);
    await build(PAGES);
    sql(path, `UPDATE files SET ${damage} WHERE name = 'a.txt'`);
    const bytes = readFileSync(path);
    await expect(build(PAGES)).rejects.toMatchObject({
      name: 'JournalError',
      message: expect.stringMatching(/corrupt.*files/),
    });
    expect(readFileSync(path).equals(bytes)).toBe(true);
  },
);

it('fails if its log is deleted, and stores no result without its files', async () => {
  const site = incrementalProject(SITE);
  await expect(buildWithBreak(site, () => rmSync(`${site.path}.reads`))).rejects.toMatchObject({
    name: 'JournalError',
    message: expect.stringContaining('job.journal.reads was deleted during the run'),
  });
  expect(await site.build(PAGES)).toContain('b old');
});

it('leaves only the journal behind after a complete, a failed and a refused run, and remove takes all', async () => {
  const { build, home, journal, write, unlocked } = incrementalProject(SITE);
  const added = (): string[] => readdirSync(home).filter((name) => !(name in SITE));
  for (const tasks of [PAGES, ['missing.txt'], []]) {
    await build(tasks).catch(identity);
    await unlocked();
    expect(added()).toEqual(['job.journal']);
  }
  write({ 'job.journal.reads': '' });
  journal().remove();
  expect(added()).toEqual([]);
});

describe('a worker whose reads cannot be seen', () => {
  it('needs a name if it comes from a factory, and runs all tasks again under a new one', async () => {
    const { build, takeWarnings } = incrementalProject({});
    const worker = () => new Worker(fixture('journals/job.worker.mjs'), { stdout: true });
    await expect(build(['a'], { worker })).rejects.toMatchObject({
      name: 'JournalError',
      message: expect.stringContaining('Name this job with the fileJournal option job (--job)'),
    });
    const run = (job: string) => build(['a'], { worker, journal: { job } });
    expect([await run('v1'), await run('v1'), await run('v2')]).toEqual([['a!'], [], ['a!']]);
    expect(takeWarnings()).toEqual([expect.stringMatching(/because the job was .*v1.*, and is now .*v2/)]);
  });

  it('needs no name if it is inline, and is not observed', async () => {
    const { build, write, at } = incrementalProject(SITE);
    const worker = inlineWorker((page: unknown) => readFileSync(at(String(page)), 'utf8'));
    expect(await build(PAGES, { worker })).toEqual(['a', 'b']);
    write({ 'a.txt': 'A' });
    expect(await build(PAGES, { worker })).toEqual([]);
  });
});
