// A result that an earlier run could not save waits for its task, which may have changed. New tasks are held meanwhile.
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { pullFrom, saveWith, solveWith, type WorkerPoolOptions, workerPool } from 'rearguard';
import { type FileJournalOptions, fileJournal } from 'rearguard/journal';
import { inlineWorker } from 'rearguard/testing';
import { from, Subject, take, takeUntil, toArray } from 'rxjs';
import { describe, expect, it } from 'vitest';
import { inVirtualTime, wait } from '../../../support/fake-time.js';
import { folder, saving } from '../../../support/journaled.js';
import { all } from '../../../support/pools.js';
import { runs } from '../../../support/property-runs.js';

type Options = Partial<Pick<WorkerPoolOptions<string, string>, 'key' | 'ordered' | 'queueCapacity'>>;
type Scheduler = WorkerPoolOptions<string, string>['scheduler'];

/** A task is a word such as `a1`, whose id is all but its last character. */
const byId = { id: (task: string) => task.slice(0, -1) };
const words = (text: string): string[] => text.split(' ');
const newTasks = (length: number): string[] => Array.from({ length }, (_, at) => `new ${at}.`);

async function* slowly(tasks: Iterable<string>, ms: number): AsyncGenerator<string> {
  for (const task of tasks) {
    await wait(ms);
    yield task;
  }
}

/** Returns a job that has stored the results of `tasks`, and has saved none. */
async function unsaved(tasks: string[], journal: Partial<FileJournalOptions<string>> = byId, defaults: Options = {}) {
  const path = join(folder(), 'job.journal');
  const ran: string[] = [];
  const start = (input: Scheduler, options?: Options) =>
    workerPool<string, string>({
      scheduler: journal.id ? input : (first) => (input as string[]).slice(first),
      worker: inlineWorker((task: string) => {
        ran.push(task);
        return task;
      }),
      size: 1,
      onInterrupted() {},
      journal: fileJournal(path, { replay: 'none', ...journal }),
      ...defaults,
      ...options,
    });
  const failing = saveWith(() => Promise.reject(new Error('the database is down')));
  await expect(all(start(tasks).pipe(toArray(), failing))).rejects.toThrow('down');
  ran.length = 0;
  return { start, ran, saveAll: (input: Scheduler, options?: Options) => all(start(input, options).pipe(saving())) };
}

describe.each<[string, Partial<FileJournalOptions<string>>, Options]>([
  ['by id', byId, {}],
  ['by id, ordered', byId, { ordered: true }],
  ['by id, with replay', { ...byId, replay: 'results' }, {}],
  ['by position', {}, {}],
  ['by position, ordered', {}, { ordered: true }],
])('%s', (_, journal, options) => {
  it('a corrected task runs again, and its old result is never emitted', async () => {
    const { saveAll, ran } = await unsaved(words('a1 b1 c1'), journal, options);
    const corrected = words('a1 b2 c1 d1');
    expect((await saveAll(corrected)).sort()).toEqual(corrected);
    expect(await saveAll(corrected)).toHaveLength(journal.replay ? 4 : 0);
    expect(ran).toEqual(['b2', 'd1']);
  });
});

it('emits the old result with skipChangedTasks', async () => {
  const { saveAll } = await unsaved(['a1'], { ...byId, skipChangedTasks: true });
  expect(await saveAll(['a2'])).toEqual(['a1']);
});

it('emits a result at once if the source cannot be paused', async () => {
  const { saveAll } = await unsaved(['a1']);
  expect(await saveAll(from(['b1']))).toEqual(['a1', 'b1']);
});

it.each([false, true])('frees an earlier journal if the save of a result unsubscribes, with ordered: %s', (ordered) =>
  inVirtualTime(async () => {
    const home = folder();
    const stage = (name: string, options?: Partial<FileJournalOptions>) =>
      solveWith(inlineWorker(String), {
        size: 1,
        ordered,
        journal: fileJournal(join(home, name), { replay: 'none', id: String, ...options }),
      });
    const job$ = pullFrom(() => slowly('abc', 20)).pipe(stage('first', { replay: 'results' }), stage('second'));
    const failing = saveWith(() => wait(200).then(() => Promise.reject(new Error('the database is down'))));
    await expect(all(job$.pipe(failing))).rejects.toThrow('down');
    await wait(1_000);
    const stop$ = new Subject<void>();
    await all(
      job$.pipe(
        saveWith(async () => stop$.next()),
        takeUntil(stop$),
      ),
    );
    await wait(1_000);
    expect(readdirSync(home).sort()).toEqual(['first', 'second']);
  }),
);

describe('the new tasks before the task of an unsaved result', () => {
  it('do not keep it from being compared', () =>
    inVirtualTime(async () => {
      const { saveAll } = await unsaved(['a1']);
      const input = [...newTasks(3), 'a2'];
      expect((await saveAll(slowly(input, 1_000), { queueCapacity: 4 })).sort()).toEqual(input.toSorted());
    }));

  it('keep their place before a task that runs again, as a key demands', async () => {
    const { saveAll, ran } = await unsaved(words('a1 b1'));
    await saveAll(words('c1 a2 d1 b1'), { key: () => 'account' });
    expect(ran).toEqual(words('c1 a2 d1'));
  });

  it('follow it if its task never comes, so that it overwrites no newer result', () =>
    inVirtualTime(async () => {
      const { saveAll } = await unsaved(['index@old', 'about@old'], { id: String });
      expect(await saveAll(slowly(['index@new', 'about@old'], 100))).toEqual(['about@old', 'index@old', 'index@new']);
    }));

  it('are held only up to queueCapacity', () =>
    inVirtualTime(async () => {
      const { start } = await unsaved(['a1']);
      let read = 0;
      function* endless(): Generator<string> {
        for (;;) yield `new ${read++}.`;
      }
      expect(await all(start(endless, { queueCapacity: 4 }).pipe(saving(), take(2)))).toEqual(['a1', 'new 0.']);
      expect(read).toBeLessThan(20);
    }));

  it('are not held longer because a poll repeats a finished task', () =>
    inVirtualTime(async () => {
      const { start } = await unsaved(words('a1 b1'), { ...byId, duplicateIds: 'skip' });
      const polls = slowly(['a1', 'c1', ...Array(100).fill('a1')], 500);
      const begun = Date.now();
      expect(await all(start(polls).pipe(saving(), take(3)))).toEqual(words('a1 b1 c1'));
      expect(Date.now() - begun).toBeLessThan(10_000);
    }));

  it('are held only for 5 seconds', () =>
    inVirtualTime(async () => {
      const { start } = await unsaved(['a1']);
      const startedAt = Date.now();
      const timed = saveWith((task: string) => `${task} at ${Math.round((Date.now() - startedAt) / 1000)} s`);
      const saved = await all(start(slowly(newTasks(2), 4_000)).pipe(timed));
      expect(saved).toEqual(['a1 at 5 s', 'new 0. at 5 s', 'new 1. at 8 s']);
    }));

  it('are held for longer while finished tasks keep coming', () =>
    inVirtualTime(async () => {
      const { saveAll } = await unsaved(words('a1 b1 c1'));
      expect(await saveAll(slowly(words('a1 b1 c2'), 4_000))).toEqual(words('a1 b1 c2'));
    }));

  it('are solved by a drain, because their source may hand each out only once', () =>
    inVirtualTime(async () => {
      const { start, saveAll } = await unsaved(['a1']);
      const job$ = start(slowly(newTasks(9), 1_000));
      void wait(2_500).then(() => job$.drain());
      const saved = await all(job$.pipe(saving()));
      expect(saved).toEqual(expect.arrayContaining(['a1', ...newTasks(2)]));
      expect(await saveAll([])).toEqual([]);
    }));

  it('are solved if a replayed save drains the job before the journal has looked at them', () =>
    inVirtualTime(async () => {
      const { start, ran } = await unsaved(words('a1 b1'));
      const job$ = start(['b1', ...newTasks(1)].values(), { queueCapacity: 1 });
      await all(job$.pipe(saveWith(() => job$.drain())));
      expect(ran).toEqual(newTasks(1));
    }));

  it('are each solved once, whatever the queueCapacity, the speeds and the moment of a drain', () =>
    fc.assert(
      fc.asyncProperty(
        fc.record({
          input: fc.shuffledSubarray([...words('a1 b1 c1 d1'), ...newTasks(10)]),
          queueCapacity: fc.constantFrom(1, 2, 3, 64),
          readMs: fc.constantFrom(undefined, 0, 10, 2_000),
          saveMs: fc.constantFrom(0, 30),
          drainsAtSave: fc.option(fc.integer({ min: 1, max: 6 }), { freq: 2 }),
        }),
        ({ input, queueCapacity, readMs, saveMs, drainsAtSave }) =>
          inVirtualTime(async () => {
            const stored = words('a1 b1 c1 d1');
            const { start, saveAll, ran } = await unsaved(stored);
            const list = [...input];
            function* takeEach(): Generator<string> {
              while (list.length > 0) yield list.shift() as string;
            }
            async function* takeSlowly(): AsyncGenerator<string> {
              while (list.length > 0) yield await wait(readMs as number).then(() => list.shift() as string);
            }
            const job$ = start(readMs === undefined ? takeEach : takeSlowly, { queueCapacity });
            const saved: string[] = [];
            const save = saveWith((task: string) => {
              if (saved.push(task) === drainsAtSave) void job$.drain();
              return wait(saveMs);
            });
            await all(job$.pipe(save));
            saved.push(...(await saveAll(list)));
            const added = input.filter((task) => !stored.includes(task));
            expect(ran).toEqual(added);
            expect(saved.toSorted()).toEqual([...stored, ...added].sort());
            expect(saved.slice(0, stored.length).sort()).toEqual(stored);
          }),
      ),
      runs(400),
    ));
});
