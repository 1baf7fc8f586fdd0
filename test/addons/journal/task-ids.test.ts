import { join } from 'node:path';
import { createPool } from 'rearguard';
import { fileJournal, readJournal } from 'rearguard/journal';
import { inlineWorker } from 'rearguard/testing';
import { lastValueFrom, range, toArray } from 'rxjs';
import { describe, expect, it } from 'vitest';
import { folder, type JobOptions, job, type Task } from '../../support/journaled.js';
import { expectNothingLeftBehind } from '../../support/leaks.js';
import { outcomesOn } from '../../support/solve-on.js';

expectNothingLeftBehind();

const upTo = (count: number) => [...Array(count).keys()];
const isBad = (task: Task) => Number(task) % 3 === 0;
const throwing = (task: Task): string => (isBad(task) ? JSON.parse('no id') : String(task));

describe('a task without an id', () => {
  it.each<[string, JobOptions]>([
    ['if id throws', {}],
    ['if id returns nothing', { id: (task) => (isBad(task) ? (undefined as never) : String(task)) }],
    ['in order', { ordered: true, size: 2, batchSize: 4, queueCapacity: 2 }],
    ['in order, among stored results', { ordered: true, queueCapacity: 2, journal: { replay: 'results' } }],
    ['with keys', { key: (task) => Number(task) % 2, concurrencyPerWorker: 3 }],
    ['if results wait for the disk', { journal: { syncInterval: 'always' }, batchSize: 8 }],
  ])('fails without affecting other tasks, in each run: %s', async (_, options) => {
    const { run, path } = job({ id: throwing, ...options });
    for (const count of [10, 20]) {
      const { error, letters, ran, results } = await run({ scheduler: upTo(count) });
      const good = upTo(count).filter((task) => !isBad(task));
      const fresh = good.filter((task) => task >= count - 10);
      expect([error, new Set(ran)]).toEqual([undefined, new Set(fresh)]);
      const expected = (options.journal?.replay ? good : fresh).map((task) => `${task}!`);
      expect(options.ordered ? results : results.sort()).toEqual(options.ordered ? expected : expected.sort());
      expect(letters.map(({ task }) => task)).toEqual(upTo(count).filter(isBad));
      expect(letters[0]?.error.message).toMatch(/the id option (threw|must return a string)/);
      expect(await readJournal(path).summary()).toMatchObject({ done: good.length, failed: 0 });
    }
  });

  it('is among the outcomes', async () => {
    await using pool = createPool(inlineWorker<Task, Task>((task) => task));
    const journal = fileJournal(join(folder(), 'job.journal'), { id: throwing });
    const outcomes = await lastValueFrom(outcomesOn(pool, range(2, 3), { journal, ordered: true }).pipe(toArray()));
    expect(outcomes.map(({ task, status }) => `${task} ${status}`)).toEqual(['2 done', '3 failed', '4 done']);
  });

  it('waits for a slow dead-letter handler', async () => {
    let ahead = 0;
    let most = 0;
    function* scheduler() {
      for (const task of upTo(2_000)) {
        most = Math.max(most, ++ahead);
        yield 3 * task;
      }
    }
    const deadLetters = () => new Promise((resolve) => setImmediate(() => resolve(ahead--)));
    const { error } = await job({ id: throwing, scheduler: scheduler(), deadLetters, queueCapacity: 4 }).run();
    expect([error, ahead]).toEqual([undefined, 0]);
    expect(most).toBeLessThan(1_500);
  });

  it('ends the stream if failed tasks have no handler', async () => {
    const { error, results } = await job({ id: throwing, scheduler: [1, 3, 4], deadLetters: undefined }).run();
    expect([String(error), results]).toEqual([expect.stringContaining('the id option threw'), ['1!']]);
  });
});

it('an id option that returns a non-string for the first task is an option error', async () => {
  const { error, letters } = await job({ id: (task) => task as never, scheduler: [1, 2] }).run();
  expect([String(error), letters]).toEqual([
    expect.stringContaining('id option must return a string: it returned 1'),
    [],
  ]);
});
