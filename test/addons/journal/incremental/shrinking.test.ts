// An incremental run with far fewer results than the last one: half an upload, or an outage.
import { statSync } from 'node:fs';
import { join } from 'node:path';
import { crc32 } from 'node:zlib';
import { batch, pullFrom, saveWith, workerPool } from 'rearguard';
import { type FileJournalOptions, fileJournal } from 'rearguard/journal';
import { inlineWorker } from 'rearguard/testing';
import { identity, map, noop } from 'rxjs';
import { describe, expect, it } from 'vitest';
import { folder, type JobOptions, job, sql, type Task } from '../../../support/journaled.js';
import { all } from '../../../support/pools.js';
import { warnings } from '../../../support/warnings.js';

const range = (count: number, from = 0): number[] => Array.from({ length: count }, (_, at) => from + at);
const refusal = (now: number, before: number) => ({
  name: 'JournalError',
  message: expect.stringMatching(new RegExp(`${now} tasks have a result, but ${before} had.*allowShrink`)),
});
const down = (): Promise<never> => Promise.reject(new Error('down'));

/** Replaces the stored job with the result of an SQL expression. */
function editJob(path: string, expression: string): void {
  const [[text]] = sql(path, `SELECT ${expression} FROM meta WHERE key = 'job'`) as [[string]];
  sql(path, `UPDATE meta SET value = '${text}', checksum = ${crc32(`job\n${text}`)} WHERE key = 'job'`);
}

function nightly(defaults: JobOptions = {}) {
  const { run, path } = job({ id: String, batchSize: 64, ...defaults });
  const night = (scheduler: Task[], { journal, ...options }: JobOptions = {}) =>
    run({ scheduler, ...options, journal: { incremental: true, ...defaults.journal, ...journal } });
  const successes = () => sql(path, "SELECT count(*) FROM outcomes WHERE status = 'done'")[0]?.[0];
  return { night, successes, path };
}

describe.each(['none', 'results'] as const)('with replay: %s', (replay) => {
  it.each([
    [60, 40],
    [15, 5],
  ])('%i results may become %i, but no fewer', async (before, fewest) => {
    const { night, successes } = nightly({ journal: { replay } });
    await night(range(before));
    expect((await night(range(fewest - 1))).error).toMatchObject(refusal(fewest - 1, before));
    expect(successes()).toBe(before);
    expect(await night(range(fewest))).toMatchObject({ ran: [], error: undefined });
    expect(successes()).toBe(fewest);
  });

  it('an outage of new tasks fails the run, which keeps the old ones', async () => {
    const { night, successes } = nightly({ journal: { replay } });
    await night(range(60));
    const { error, letters } = await night(range(60, 100), { solve: down });
    expect([error, letters.length, successes()]).toMatchObject([refusal(0, 60), 60, 60]);
    expect((await night(range(60, 100))).error).toBeUndefined();
    expect(successes()).toBe(60);
  });
});

it('counts failed tasks as a part of the input', async () => {
  warnings();
  const { night } = nightly();
  const failFrom = (first: number) => (task: Task) => (Number(task) < first ? 'saved' : down());
  await night(range(60), { workerData: 1 });
  expect((await night(range(90), { workerData: 2, solve: failFrom(41) })).error).toBeUndefined();
  expect(String((await night(range(59), { workerData: 2 })).error)).toContain('59 rows are in the input, but 90 were');
  await night(range(60), { workerData: 3, solve: failFrom(20), journal: { allowShrink: true } });
  expect((await night(range(60), { workerData: 3, solve: failFrom(20) })).error).toBeUndefined();
});

it('does not count repeated ids that are skipped', async () => {
  const { night } = nightly({ journal: { duplicateIds: 'skip' } });
  await night(range(60));
  expect((await night([...range(30), ...range(30)])).error).toMatchObject(refusal(30, 60));
});

it('keeps the count through a new version, refusals, a kill and force', async () => {
  warnings();
  const { night } = nightly();
  await night(range(60), { workerData: 1 });
  await night(range(60), { workerData: 2, killAfter: 1, batchSize: 1 });
  expect((await night(range(30), { workerData: 3 })).error).toMatchObject(refusal(30, 60));
  expect((await night(range(30), { workerData: 3, journal: { force: true } })).error).toMatchObject(refusal(30, 60));
});

it('takes the count from the rows of a journal that has none, before it empties that', async () => {
  warnings();
  const { night, path } = nightly();
  await night(range(60), { workerData: 1 });
  editJob(path, "json_remove(value, '$.resultCount', '$.rowCount')");
  expect((await night(range(30), { workerData: 2 })).error).toMatchObject(refusal(30, 60));
});

it('counts the results that a run without incremental has added', async () => {
  const { night } = nightly();
  await night(range(20));
  await night(range(300), { journal: { incremental: false } });
  expect((await night(range(100))).error).toMatchObject(refusal(100, 300));
});

it('keeps the count through a run without incremental', async () => {
  warnings();
  const { night } = nightly();
  await night(range(90), { workerData: 1 });
  await night(range(45), { workerData: 2 });
  await night(range(45), { workerData: 2, journal: { incremental: false } });
  expect((await night(range(45), { workerData: 2 })).error).toMatchObject(refusal(45, 90));
});

it('counts what a journal holds until a run is complete', async () => {
  const { night } = nightly({ batchSize: 1, journal: { replay: 'results' } });
  await night(range(60), { killAfter: 20 });
  await night(range(60), { killAfter: 50 });
  expect((await night(range(5))).error).toMatchObject(refusal(5, 50));
});

it('does not count what an unfinished run has added to a complete one', async () => {
  const { night } = nightly({ batchSize: 1 });
  await night(range(60));
  await night(range(60, 100), { killAfter: 50 });
  expect((await night(range(60, 200))).error).toBeUndefined();
});

interface NightOptions extends Partial<Pick<FileJournalOptions, 'incremental' | 'replay' | 'retryFailed'>> {
  readonly first?: number;
  readonly failsFrom?: number;
  readonly breaksOff?: boolean;
}

describe.each<[string, (rows: unknown[]) => unknown]>([
  ['a batch', identity],
  ['a batch in an object', (rows) => ({ table: 'orders', rows })],
])('%s counts as its rows', (_, wrap) => {
  const rowsIn = (task: unknown) => (Array.isArray(task) ? task : Object(task).rows) as { id: number }[];

  function batched() {
    const path = join(folder(), 'job.journal');
    function night(
      length: number,
      count: number,
      { first = 0, failsFrom = Infinity, breaksOff = false, ...options }: NightOptions = {},
    ) {
      const id = (task: unknown) => rowsIn(task)[0]?.id ?? '';
      const journal = fileJournal(path, { id, incremental: true, replay: 'results', ...options });
      function* rows() {
        // With a date, a task is not stored as plain JSON.
        for (const id of range(length, first)) yield { id, day: new Date(0) };
        if (breaksOff) throw new Error('the connection was lost');
      }
      const worker = inlineWorker((task: unknown) => ((rowsIn(task)[0]?.id ?? 0) < failsFrom ? 'saved' : down()));
      const scheduler = pullFrom(rows).pipe(batch({ count }), map(wrap));
      return all(
        workerPool({ scheduler, worker, size: 1, journal, deadLetters: { next: noop } }).pipe(saveWith(identity)),
      );
    }
    return { night, path };
  }

  it('whatever its size, and whether it runs or is skipped', async () => {
    const { night } = batched();
    await night(2_000, 50);
    expect(await night(2_000, 200)).toHaveLength(10);
    await expect(night(425, 200)).rejects.toThrow('425 rows have a result, but 2000 had one');
  });

  it('unless it fails', async () => {
    const { night } = batched();
    await night(1_000, 1_000);
    await expect(night(1_000, 100, { failsFrom: 300 })).rejects.toThrow('300 rows have a result, but 1000 had one');
  });

  it('in an unfinished journal', async () => {
    const { night } = batched();
    await expect(night(1_000, 200, { breaksOff: true })).rejects.toThrow('the connection was lost');
    await expect(night(200, 200)).rejects.toThrow('200 rows have a result, but 1000 had one');
    expect(await night(1_000, 500)).toHaveLength(2);
  });

  it('from the first complete run on, in a journal that has counted only tasks', async () => {
    const { night, path } = batched();
    await night(2_000, 10);
    editJob(path, "json_remove(value, '$.rowCount')");
    await expect(night(400, 10)).rejects.toThrow('40 tasks have a result, but 200 had one');
    expect(await night(2_000, 10)).toHaveLength(200);
    expect(await night(2_000, 1_000)).toHaveLength(2);
  });

  it('after a run without incremental', async () => {
    const { night } = batched();
    await night(1_000, 10, { incremental: false });
    await expect(night(400, 4)).rejects.toThrow('400 rows have a result, but 1000 had one');
    expect(await night(1_000, 500)).toHaveLength(2);
  });

  it('after several runs without incremental, each with another input', async () => {
    const { night } = batched();
    for (const first of [0, 1_000, 2_000, 0]) await night(1_000, 100, { first, incremental: false, replay: 'none' });
    await expect(night(1_000, 100)).rejects.toThrow('1000 rows have a result, but 3000 had one');
    expect(await night(3_000, 1_500)).toHaveLength(2);
  });

  it('only once, if a run without incremental retries it', async () => {
    const { night } = batched();
    await night(1_000, 1_000);
    await night(1_000, 100, { failsFrom: 700 });
    await night(1_000, 100, { incremental: false, retryFailed: true });
    expect(await night(700, 100)).toHaveLength(7);
  });

  it('only once, if unfinished runs have formed other batches', async () => {
    const { night } = batched();
    for (const count of [200, 170, 130]) await expect(night(1_000, count, { breaksOff: true })).rejects.toThrow('lost');
    expect(await night(1_000, 500)).toHaveLength(2);
  });
});

it('counts any other array as one task, also in an unfinished journal', async () => {
  const { night } = nightly({ batchSize: 1 });
  const lists = range(20).map((first) => range(30, first)) as never[];
  await night(lists, { killAfter: 15 });
  expect((await night(lists)).error).toBeUndefined();
});

it('forgets nothing if a failure ends the run after the input has completed', async () => {
  const { night, successes } = nightly();
  await night(range(5));
  expect((await night([0, 9], { solve: down, deadLetters: undefined })).error).toMatchObject({ name: 'TaskError' });
  expect(successes()).toBe(5);
});

it('stops at the limit for an outage, although it retries failures', async () => {
  const { night } = nightly({ solve: down });
  await night(range(999));
  expect((await night(range(1_500))).error).toMatchObject({ name: 'TooManyFailuresError' });
});

describe('allowShrink', () => {
  const journal = { allowShrink: true };

  it('accepts the loss once, and still runs what has changed', async () => {
    warnings();
    const { night, successes } = nightly();
    await night(range(60), { workerData: 1 });
    expect(await night(range(2), { workerData: 2, journal })).toMatchObject({ ran: [0, 1], error: undefined });
    expect([(await night(range(2), { workerData: 2 })).error, successes()]).toEqual([undefined, 2]);
  });

  it('lowers the count by any failed tasks', async () => {
    warnings();
    const { night } = nightly();
    await night(range(100), { workerData: 1 });
    await night(range(100), { workerData: 2, journal, solve: (task) => (Number(task) < 70 ? 'saved' : down()) });
    const solve = (task: Task) => (Number(task) < 70 ? 'saved' : down());
    expect((await night(range(90, 10), { workerData: 2, solve })).error).toBeUndefined();
  });

  it('never accepts an empty input', async () => {
    const { night, successes } = nightly();
    await night(range(60));
    expect(String((await night([], { journal })).error)).toContain('the input is empty');
    expect(successes()).toBe(60);
  });

  it('needs incremental', () => {
    const create = () => fileJournal('job.journal', { id: String, replay: 'none', allowShrink: true });
    expect(create).toThrow(expect.objectContaining({ name: 'OptionError', option: 'allowShrink' }));
  });
});

it('gives the space of forgotten tasks back, and still finds the others', async () => {
  const { night, path } = nightly({ solve: (task) => `${task}`.repeat(50) });
  await night(range(20_000));
  const { size } = statSync(path);
  await night(range(100), { journal: { allowShrink: true } });
  expect(statSync(path).size).toBeLessThan(size / 20);
  expect(await night(range(101))).toMatchObject({ ran: [100], error: undefined });
});
