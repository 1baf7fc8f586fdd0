// The option `incremental`. `worker-code.test.ts` covers edits of the code, and `properties/incremental.test.ts` kills.
import { join } from 'node:path';
import { batch, OptionError, pullFrom, solveWith, workerPool } from 'rearguard';
import { type FileJournalOptions, fileJournal } from 'rearguard/journal';
import { inlineWorker } from 'rearguard/testing';
import { from, type Observable, take } from 'rxjs';
import { describe, expect, it } from 'vitest';
import { folder, type JobOptions, job, saving, sql, type Task } from '../../../support/journaled.js';
import { stuck } from '../../../support/pipes.js';
import { all } from '../../../support/pools.js';
import { warnings } from '../../../support/warnings.js';

const SKIPPED = { ran: [], results: [], letters: [], error: undefined };
const refusal = (text: string) => ({ name: 'JournalError', message: expect.stringContaining(text) });

/** A task is a word such as `a1`, whose id is its letter. One that ends in `x` fails. */
function newBuild({ journal: journalDefaults, ...defaults }: JobOptions = {}) {
  const { run, path } = job({
    id: (task) => /^[a-z]/.exec(String(task))?.[0] as string,
    solve: (task) => (String(task).endsWith('x') ? Promise.reject(new Error('bad')) : task),
    ...defaults,
  });
  const build = (input: string | JobOptions['scheduler'], { journal, ...options }: JobOptions = {}) =>
    run({
      scheduler: typeof input === 'string' ? input.split(' ') : (input as Task[]),
      ...options,
      journal: { incremental: true, ...journalDefaults, ...journal },
    });
  return { build, stored: () => sql(path, 'SELECT id FROM outcomes ORDER BY id').join('') };
}

describe.each([false, true])('with ordered: %s', (ordered) => {
  it('runs only the tasks that are new or have changed, and forgets those that are gone', async () => {
    const { build, stored } = newBuild({ ordered });
    await build('a1 b1 c1');
    expect(await build('d1 b2 a1')).toEqual({ ...SKIPPED, ran: ['d1', 'b2'], results: ['d1', 'b2'] });
    expect(stored()).toBe('abd');
    expect(await build('a1 b1 c1')).toEqual({ ...SKIPPED, ran: ['b1', 'c1'], results: ['b1', 'c1'] });
    expect(await build('a1 b1 c1')).toEqual(SKIPPED);
  });

  it('replays the outcomes of the present tasks, and no others', async () => {
    const { build } = newBuild({ ordered, journal: { replay: 'results' } });
    await build('a1 b1 c1 dx ex');
    const { ran, results, letters, error } = await build('b2 ex a1');
    expect([ran, letters, error]).toMatchObject([['b2', 'ex'], [{ task: 'ex' }], undefined]);
    expect(ordered ? results : results.sort().reverse()).toEqual(['b2', 'a1']);
  });

  it('emits an unsaved result only if its task is unchanged', async () => {
    const { build } = newBuild({ ordered });
    await build('a1 b1 c1', { killAfter: 1, batchSize: 3 });
    const { results, error } = await build('b2 c1');
    expect([results.sort(), error]).toEqual([['b2', 'c1'], undefined]);
  });
});

it('tries the failed tasks again in each run, and forgets those that are gone', async () => {
  const { build, stored } = newBuild();
  await build('a1 b1 c1 d1', { solve: (task) => (task === 'a1' ? task : Promise.reject(new Error('down'))) });
  expect(await build('a1 b1 cx')).toMatchObject({ ran: ['b1', 'cx'], results: ['b1'], letters: [{ task: 'cx' }] });
  expect(await build('a1 b1 cx')).toMatchObject({ ran: ['cx'], results: [], letters: [{ task: 'cx' }] });
  expect(stored()).toBe('abc');
});

it('runs a task again if only the order of its keys has changed', async () => {
  const { build } = newBuild({ id: () => 'a' });
  await build([{ x: 1, y: 2 }] as never);
  expect((await build([{ y: 2, x: 1 }] as never)).ran).toHaveLength(1);
});

it('runs a task again after a kill, although its edit was undone', async () => {
  const { build } = newBuild();
  await build('a1');
  const started = stuck<void>();
  const solve = () => new Promise(() => started.release());
  await build('a2', { solve, killWhen: () => started.pass() });
  expect(await build('a1')).toMatchObject({ ran: ['a1'], results: ['a1'] });
});

describe('a part of the input', () => {
  function* failing(): Generator<string> {
    yield 'a1';
    throw new Error('the export has failed');
  }

  it.each<[string, JobOptions['scheduler'], string]>([
    ['is empty', [], 'the input is empty'],
    ['throws', failing, 'the export has failed'],
    ['has a task without an id', ['a1', '?1'], 'no valid id'],
  ])('fails the run and forgets nothing if it %s', async (_, input, message) => {
    const { build, stored } = newBuild();
    await build('a1 b1');
    expect(String((await build(input)).error)).toContain(message);
    expect([stored(), await build('a1 b1')]).toEqual(['ab', SKIPPED]);
  });

  it('fails the first run too if it is empty', async () => {
    expect((await newBuild().build([])).error).toMatchObject(refusal('the input is empty'));
  });

  it('fails the run and forgets nothing if tasks were dropped', async () => {
    warnings();
    const { build, stored } = newBuild();
    await build('z1');
    const flood = pullFrom(from([...'abcdefgh']), { overflow: { strategy: 'drop-newest', limit: 1 } });
    expect((await build(flood, { queueCapacity: 1 })).error).toMatchObject(refusal('were dropped'));
    expect(stored()).toContain('z');
  });

  it('forgets nothing if the run is aborted', async () => {
    const { build } = newBuild();
    await build('a1 b1');
    const controller = new AbortController();
    async function* aborting(): AsyncGenerator<string> {
      yield 'a1';
      controller.abort();
    }
    await build(aborting, { signal: controller.signal });
    expect(await build('a1 b1')).toEqual(SKIPPED);
  });

  it('passes for the whole behind take, so that the rest runs again later', async () => {
    const { build } = newBuild();
    await build('a1 b1');
    expect(await build(pullFrom(['a1', 'b1']).pipe(take(1)))).toEqual(SKIPPED);
    expect((await build('a1 b1')).ran).toEqual(['b1']);
  });
});

describe('another version of the job', () => {
  const named = (name: string): JobOptions => ({ journal: { job: name } });

  it.each<[string, JobOptions, JobOptions]>([
    ['workerData has changed', { workerData: 1 }, { workerData: 2 }],
    ['workerData has changed', { ...named('site'), workerData: 1 }, { ...named('site'), workerData: 2 }],
    ['the job was [a function, site 1], and is now [a function, site 2]', named('site 1'), named('site 2')],
  ])('runs all tasks again, and says why in one line: %s (%#)', async (reason, before, after) => {
    const warned = warnings();
    const { build, stored } = newBuild();
    await build('a1 bx c1', before);
    expect(await build('a1 bx', after)).toMatchObject({ ran: ['a1', 'bx'], results: ['a1'], error: undefined });
    expect([stored(), (await build('a1 bx', after)).ran]).toEqual(['ab', ['bx']]);
    expect(warned).toEqual([
      [expect.stringContaining(`because ${reason}`), expect.objectContaining({ code: 'REARGUARD_JOURNAL_EMPTIED' })],
    ]);
    expect(warned[0]?.[0]).not.toContain('\n');
  });

  it('keeps the outcomes with force', async () => {
    const { build } = newBuild();
    await build('a1', { workerData: 1 });
    expect(await build('a1', { workerData: 2, journal: { force: true } })).toEqual(SKIPPED);
    expect(await build('a1', { workerData: 2 })).toEqual(SKIPPED);
  });

  it('does not empty the journal of another job that was never incremental', async () => {
    const { build } = newBuild();
    const invoices = { journal: { job: 'invoices', incremental: false } };
    await build('a1', invoices);
    expect((await build('a1', named('thumbnails'))).error).toMatchObject(refusal('belongs to another job'));
    expect(await build('a1', invoices)).toEqual(SKIPPED);
  });
});

describe('a run without the option', () => {
  const plain = { incremental: false };

  it('leaves a journal that an incremental run takes over', async () => {
    const { build } = newBuild();
    await build('a1 b1', { journal: plain });
    expect(await build('a1 b2')).toMatchObject({ ran: ['b2'], error: undefined });
  });

  it('still refuses a changed task', async () => {
    const { build } = newBuild();
    await build('a1');
    expect(await build('a2', { journal: plain })).toMatchObject({ ran: [], error: refusal('set incremental') });
  });

  it.each([undefined, 'site'])('retries a part of the job %o, and forgets nothing', async (name) => {
    const { build } = newBuild({ journal: { job: name } });
    await build('a1 bx');
    const retried = await build('bx', { solve: String, journal: { ...plain, retryFailed: true } });
    expect(retried).toMatchObject({ results: ['bx'], error: undefined });
    expect(await build('a1 bx')).toEqual(SKIPPED);
  });

  it('makes the first incremental run start again if a named job had other workerData', async () => {
    warnings();
    const { build } = newBuild({ journal: { job: 'site' } });
    await build('a1', { workerData: 1, journal: plain });
    expect((await build('a1', { workerData: 2 })).ran).toEqual(['a1']);
  });

  it('makes the next incremental run start again if it had other workerData', async () => {
    const warned = warnings();
    const { build } = newBuild({ journal: { job: 'site' } });
    await build('a1', { workerData: 1 });
    expect((await build('a1 b1', { workerData: 2, journal: plain })).ran).toEqual(['b1']);
    expect((await build('a1 b1', { workerData: 2 })).ran).toEqual(['a1', 'b1']);
    expect(warned).toMatchObject([[expect.stringContaining('earlier runs had other code or other workerData'), {}]]);
  });
});

describe('is refused', () => {
  it.each<[string, Partial<FileJournalOptions>]>([
    ['without id', {}],
    ['with skipChangedTasks', { id: String, skipChangedTasks: true }],
    ['for the messages of a broker', { id: String, duplicateIds: 'redelivered' }],
  ])('%s', (_, options) => {
    const create = () => fileJournal('job.journal', { replay: 'none', ...options, incremental: true });
    expect(create).toThrow(OptionError);
    expect(create).toThrow('incremental needs the option id');
  });

  const crawl: JobOptions = { solve: (task, { enqueue }) => void (task === 'a1' && enqueue('b1')) };

  it('if a task has a child, in each run', async () => {
    const { build } = newBuild(crawl);
    const refused = { results: [], error: refusal('cannot follow child tasks') };
    expect([await build('a1'), await build('a1')]).toMatchObject([refused, refused]);
  });

  it('if the journal has child tasks', async () => {
    const { build } = newBuild(crawl);
    await build('a1', { journal: { incremental: false } });
    expect(await build('a2')).toMatchObject({ ran: [], error: refusal('cannot follow child tasks') });
  });

  it("behind batch, unless replay is 'results'", async () => {
    const { build } = newBuild({ solve: String });
    const pairs = (words: string) => pullFrom(words.split(' ')).pipe(batch({ count: 2 })) as Observable<never>;
    expect(await build(pairs('a1 b1'))).toMatchObject({ ran: [], error: refusal('put batch after the pool') });
    const replaying: JobOptions = { ordered: true, journal: { replay: 'results' } };
    await build(pairs('a1 b1 c1 d1 e1 f1'), replaying);
    expect(await build(pairs('a1 b1 c1 e1 f1'), replaying)).toMatchObject({
      ran: [['c1', 'e1'], ['f1']],
      results: ['a1,b1', 'c1,e1', 'f1'],
      error: undefined,
    });
  });

  it('behind a journal, unless that one replays', async () => {
    const home = folder();
    const worker = inlineWorker(String);
    const journal = fileJournal(join(home, 'second'), { id: String, incremental: true, replay: 'none' });
    const run = (replay: 'none' | 'results') =>
      all(
        workerPool({
          scheduler: ['a', 'b'],
          worker,
          size: 1,
          journal: fileJournal(join(home, 'first'), { id: String, replay }),
        }).pipe(solveWith(worker, { size: 1, journal }), saving()),
      );
    await expect(run('none')).rejects.toMatchObject(refusal('needs the whole input'));
    expect([await run('results'), await run('results')]).toEqual([['a', 'b'], []]);
  });
});
