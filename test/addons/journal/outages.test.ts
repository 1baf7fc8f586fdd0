// A job stops after `maxFailuresInARow` failures, and its journal forgets them, so that the next run tries them again.
import { join } from 'node:path';
import { pullFrom, saveWith, TooManyFailuresError, workerPool } from 'rearguard';
import { fileJournal } from 'rearguard/journal';
import { inlineWorker } from 'rearguard/testing';
import { concat, defer, from } from 'rxjs';
import { describe, expect, it } from 'vitest';
import { folder, type JobOptions, job, numbered, sql, type Task } from '../../support/journaled.js';
import { all } from '../../support/pools.js';
import { warnings } from '../../support/warnings.js';

const upTo = (end: number): number[] => [...numbered(end)(0)];
const STOPPED = expect.any(TooManyFailuresError);

/** A solver that fails for each task whose character in `fates` is an `x`. */
const failing =
  (fates: string) =>
  (task: Task): Task => {
    if (fates[Number(task)] === 'x') throw new Error('down');
    return task;
  };

const failuresIn = (path: string): number[] =>
  sql(path, "SELECT ifnull(id, number) FROM outcomes WHERE status = 'failed' ORDER BY 1").map(Number);

describe.each<[string, JobOptions]>([
  ['by id', { id: String }],
  ['by id, ordered', { id: String, ordered: true }],
  ['by position', {}],
])('a job %s', (_, options) => {
  const newJob = () => job({ scheduler: numbered(8), maxFailuresInARow: 3, solve: failing(''), ...options });

  it('forgets all failures of the stopped run, and keeps its results', async () => {
    const { run, path } = newJob();
    const stopped = await run({ solve: failing('.x.xxxxx') });
    expect(stopped).toMatchObject({ results: [0, 2], error: STOPPED });
    expect(failuresIn(path)).toEqual([]);
    const rest = [1, 3, 4, 5, 6, 7];
    expect(await run()).toEqual({ ran: rest, results: rest, letters: [], error: undefined });
  });

  it('keeps the failures of earlier runs', async () => {
    const { run, path } = newJob();
    await run({ scheduler: numbered(3), solve: failing('.x.') });
    expect((await run({ solve: failing('...xxxxx') })).error).toEqual(STOPPED);
    expect(failuresIn(path)).toEqual([1]);
    expect(await run()).toMatchObject({ ran: [3, 4, 5, 6, 7], error: undefined });
  });

  it('does not count the failures that it replays', async () => {
    const { run } = newJob();
    await run({ solve: failing('.xxxx...'), maxFailuresInARow: Infinity });
    const { letters, error } = await run({ journal: { replay: 'results' } });
    expect([letters.length, error]).toEqual([4, undefined]);
  });

  it('does not take retried failures for neighbours if skipped tasks lie between them', async () => {
    const { run, path } = newJob();
    const solve = failing('xx.xx.xx');
    await run({ solve });
    expect(await run({ solve, journal: { retryFailed: true } })).toMatchObject({ error: undefined });
    expect(failuresIn(path)).toEqual([0, 1, 3, 4, 6, 7]);
  });
});

it('forgets no failure with retryFailed, because it may be the only record of its task', async () => {
  const { run, path } = job({ id: String, scheduler: upTo(6), solve: failing('xxxxxx') });
  await run();
  expect((await run({ maxFailuresInARow: 3, journal: { retryFailed: true } })).error).toEqual(STOPPED);
  expect(failuresIn(path)).toEqual(upTo(6));
});

it('runs the child tasks again that have failed in the stopped run', async () => {
  const { run } = job({ id: String, scheduler: ['root'], maxFailuresInARow: 3 });
  const crawl =
    (fates: string): JobOptions['solve'] & {} =>
    (task, { enqueue }) => {
      if (task === 'root') for (const child of upTo(5)) enqueue(child);
      return failing(fates)(task);
    };
  expect(await run({ solve: crawl('.xxxx') })).toMatchObject({ results: ['root', 0], error: STOPPED });
  expect(await run({ solve: crawl('') })).toMatchObject({ ran: [1, 2, 3, 4], letters: [], error: undefined });
});

it('runs the tasks again that have failed in the stopped run of an incremental job', async () => {
  const { run } = job({ id: String, scheduler: upTo(5), maxFailuresInARow: 3, journal: { incremental: true } });
  expect((await run({ solve: failing('.xxxx') })).error).toEqual(STOPPED);
  expect(await run()).toMatchObject({ ran: [1, 2, 3, 4], letters: [], error: undefined });
});

it('delivers the results again whose saves have failed, if saveWith stops the job', async () => {
  warnings();
  const journal = fileJournal(join(folder(), 'job.journal'), { id: String, replay: 'none' });
  const job$ = workerPool({ scheduler: upTo(6), worker: inlineWorker(Number), size: 1, journal });
  const save = (fates: string) => all(job$.pipe(saveWith(failing(fates), { maxFailuresInARow: 3, deadLetters() {} })));
  await expect(save('.xxxxx')).rejects.toEqual(STOPPED);
  expect(await save('')).toEqual([1, 2, 3, 4, 5]);
});

describe('the default limit', () => {
  const tasks = upTo(1_000);
  const outage = { id: String, scheduler: tasks, solve: failing('x'.repeat(1_000)), batchSize: 100 };

  it.each([
    ['pullFrom', pullFrom(tasks)],
    ['pullFrom inside defer', defer(() => pullFrom(tasks))],
    ['pullFrom inside concat', concat(pullFrom(tasks.slice(0, 10)), pullFrom(tasks.slice(10)))],
  ])('is 1,000 for %s', async (_, scheduler) => {
    const { letters, error } = await job({ ...outage, scheduler }).run();
    expect([letters.length, error]).toEqual([999, STOPPED]);
  });

  it.each<[string, JobOptions]>([
    ['with Infinity', { maxFailuresInARow: Infinity }],
    ['with retryFailed', { journal: { retryFailed: true } }],
    ['to the messages of a broker', { journal: { duplicateIds: 'redelivered' } }],
    ['to a source that cannot be paused', { scheduler: from(tasks) }],
  ])('does not apply %s', async (_, options) => {
    const { letters, error } = await job({ ...outage, ...options }).run();
    expect([letters.length, error]).toEqual([1_000, undefined]);
  });
});

it.each<[string, JobOptions]>([
  ['the messages of a broker', { journal: { duplicateIds: 'redelivered' } }],
  ['a source that cannot be paused', { scheduler: from(upTo(3)) }],
])('applies a limit that is set to %s', async (_, options) => {
  const { run, path } = job({ id: String, scheduler: upTo(3), maxFailuresInARow: 3, ...options });
  expect([(await run({ solve: failing('xxx') })).error, failuresIn(path)]).toEqual([STOPPED, []]);
});
