import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type DeadLetter, type WorkerPoolOptions, workerPool } from 'rearguard';
import { fileJournal, readJournal } from 'rearguard/journal';
import { inlineWorker } from 'rearguard/testing';
import { lastValueFrom, toArray } from 'rxjs';
import { beforeEach, describe, expect, it } from 'vitest';
import { afterCrash, type Evidence, NO_EVIDENCE } from '../../../src/addons/journal/crashes/crash-evidence.js';
import { folder } from '../../support/journaled.js';
import { useBatchesOf } from '../../support/stream-tuning.js';

// `test/chaos/poison-tasks.test.ts` kills real processes. Here, a run finds the file that a crash would have left.

type Options = Partial<WorkerPoolOptions<number, number>>;

/** Solves 0 to 19 after a crash. Returns what the next run would have learned from a crash in each task. */
async function afterACrash(left: Partial<Evidence>, options: Options = {}) {
  const path = join(folder(), 'job.journal');
  const file = `${path}.running`;
  const learned = new Map<number, Evidence>();
  const letters: DeadLetter<number>[] = [];
  const solve = (task: number): number => {
    learned.set(task, afterCrash(JSON.parse(readFileSync(file, 'utf8').split('\n')[1] ?? ''), 0));
    return task;
  };
  const run = (scheduler: number[]) =>
    lastValueFrom(
      workerPool<number, number>({
        scheduler,
        worker: inlineWorker(solve),
        size: 2,
        journal: fileJournal(path, { id: String }),
        deadLetters: { next: (letter) => void letters.push(letter) },
        ...options,
      }).pipe(toArray()),
    );
  await run([]);
  const { startedAt } = await readJournal(path).summary();
  writeFileSync(file, `0\n${JSON.stringify({ ...NO_EVIDENCE, journal: startedAt, ...left })}\n`);
  const results = await run(Array.from({ length: 20 }, (_, task) => task));
  expect(existsSync(file)).toBe(false);
  return { learned, letters, results };
}

describe.each<[string, Options, number?]>([
  ['batches', {}, 8],
  ['concurrencyPerWorker', { concurrencyPerWorker: 4 }],
  ['order and keys', { ordered: true, key: (task) => task % 3 }],
])('after a crash, with %s', (_, options, batchSize) => {
  if (batchSize) beforeEach(() => useBatchesOf(batchSize));

  it('a task is recorded before it starts, and none is suspected yet', async () => {
    const { learned } = await afterACrash({}, options);
    expect(learned.get(0)?.throttledTasks).toBeGreaterThan(0);
    expect([...learned.values()].filter(({ suspect }) => suspect)).toEqual([]);
  });

  it('only as many tasks as were in flight run in isolation', async () => {
    const { learned } = await afterACrash({ open: 3 }, options);
    const suspects = [...learned.values()].flatMap(({ suspect }) => suspect?.name ?? []);
    expect([suspects, learned.size]).toEqual([['task "0"', 'task "1"', 'task "2"'], 20]);
  });

  it('a poison task fails without running, and all other tasks complete', async () => {
    const { learned, letters, results } = await afterACrash({ open: 3, poisonTasks: { 'task "1"': 3 } }, options);
    expect(letters.map(({ task }) => task)).toEqual([1]);
    expect(letters[0]?.error.message).toContain('task "1" kills the whole process');
    expect([learned.has(1), results.length]).toEqual([false, 19]);
  });
});

it('crash records of an earlier journal at the same path are ignored', async () => {
  const { letters } = await afterACrash({ open: 3, poisonTasks: { 'task "1"': 3 }, journal: 1 } as Partial<Evidence>);
  expect(letters).toEqual([]);
});

it('a task that runs in isolation does not permanently block the tasks that it waits for', async () => {
  let release = (_: number): void => undefined;
  const second = new Promise<number>((resolve) => (release = resolve));
  const worker = inlineWorker<number, number>((task) => {
    if (task === 1) release(0);
    return task === 0 ? second : task;
  });
  expect((await afterACrash({ open: 2, startedAt: Date.now() }, { worker })).results).toHaveLength(20);
});
