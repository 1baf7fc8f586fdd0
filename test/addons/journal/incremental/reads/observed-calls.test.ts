// Which uses of `node:fs` an incremental job notices in its workers. Each task makes one kind of call, on its own file.
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { workerPool } from 'rearguard';
import { fileJournal } from 'rearguard/journal';
import { beforeAll, expect, it } from 'vitest';
import { folder, saving } from '../../../../support/journaled.js';
import { all } from '../../../../support/pools.js';
import { describeOnPosix } from '../../../../support/posix.js';

const worker = new URL('../../../../fixtures/journal/observed-calls.worker.mjs', import.meta.url);

/** The names of the calls in the worker's tables. */
let calls: Record<'files' | 'folders' | 'outputs' | 'logs', string[]>;
beforeAll(async () => {
  [calls] = (await all(workerPool({ worker, scheduler: ['list'], size: 1 }))) as [typeof calls];
});

describeOnPosix.each([
  ['thread', 4],
  ['process', 1],
] as const)('in a %s that runs %i tasks at once', (isolation, concurrencyPerWorker) => {
  // Among other tasks, the reads of an Observable count for all of them.
  const isTraceable = (name: string): boolean => name !== 'observable' || concurrencyPerWorker === 1;

  function newJob(tasks: string[], { isIncremental = true } = {}) {
    const home = folder();
    const journalPath = join(folder(), 'job.journal');
    const write = (name: string, text: string): void => writeFileSync(join(home, name), text);
    for (const name of [...calls.files, ...calls.logs]) write(name, 'old');
    for (const name of calls.folders) {
      mkdirSync(join(home, name));
      write(`${name}/old.txt`, 'old');
    }
    /** Returns the result of each task that has run. */
    async function run(): Promise<Record<string, unknown>> {
      const journal = fileJournal(journalPath, { id: String, incremental: isIncremental, replay: 'none' });
      const options = { worker, isolation, size: 1, concurrencyPerWorker, workerData: home };
      const pool$ = workerPool<string, [string, unknown]>({ ...options, scheduler: tasks, journal });
      return Object.fromEntries(await all(pool$.pipe(saving())));
    }
    return { write, run, rerun: async () => Object.keys(await run()).sort() };
  }

  it('gives each call the result or the error that it has without `incremental`', async () => {
    const tasks = [...Object.values(calls).flat(), 'errors'];
    const results = await newJob(tasks).run();
    expect(Object.keys(results)).toHaveLength(tasks.length);
    expect(results).toEqual(await newJob(tasks, { isIncremental: false }).run());
  });

  it('runs a task again if, and only if, the input of its call has changed', async () => {
    const { write, run, rerun } = newJob(Object.values(calls).flat().filter(isTraceable));
    await run();
    expect(await rerun()).toEqual([]);

    for (const name of [...calls.files, ...calls.logs]) write(name, 'newer');
    expect(await rerun()).toEqual(calls.files.filter(isTraceable).sort());

    for (const name of calls.folders) write(`${name}/new.txt`, 'new');
    expect(await rerun()).toEqual(calls.folders.toSorted());
    expect(await rerun()).toEqual([]);
  });
});
