import { join } from 'node:path';
import { setImmediate as turn } from 'node:timers/promises';
import { type WorkerPoolOptions, workerPool } from 'rearguard';
import { fileJournal, readJournal } from 'rearguard/journal';
import { inlineWorker, type Solve } from 'rearguard/testing';
import { lastValueFrom } from 'rxjs';
import { describe, expect, it } from 'vitest';
import type { RunArguments } from '../../../src/addons/cli/run-arguments.js';
import { printingJournal } from '../../../src/addons/cli/run-tasks.js';
import { folder } from '../../support/journaled.js';

const upTo = (count: number) => [...Array(count).keys()];

/** Sets up a job in the same way as `rearguard run --output`. */
function printingJob(solve: Solve<number, unknown>, options: Partial<WorkerPoolOptions<number, unknown>> = {}) {
  const path = join(folder(), 'job.journal');
  const given = { worker: new URL('file:///w.js'), output: 'out', outcomes: false } as RunArguments;
  const run = async (count: number) => {
    const printed: unknown[] = [];
    const failed: string[] = [];
    const pool$ = workerPool({
      worker: inlineWorker<number, unknown>(solve),
      scheduler: upTo(count),
      size: 2,
      journal: printingJournal(fileJournal(path, { id: String, replay: 'results' }), given),
      processResult: (result) => turn(printed.push(result)),
      processConcurrency: 1_024,
      deadLetters: ({ error }) => void failed.push(error.message),
      ...options,
    });
    await lastValueFrom(pool$, { defaultValue: undefined });
    return { printed, failed };
  };
  return { path, run };
}

describe.each([
  { ordered: false },
  { ordered: false, concurrencyPerWorker: 3, queueCapacity: 1 },
  { ordered: true },
  { ordered: true, concurrencyPerWorker: 3, queueCapacity: 1 },
])('with %o', (options) => {
  it('a resumed run starts from the previous output, which excludes failed tasks', async () => {
    const partsOf = (task: number) => upTo((task * 5) % 7).map((part) => `${task}.${part}`);
    const { run } = printingJob(async function* (task) {
      for (const part of partsOf(task)) yield await turn(part);
      if (task === 4) throw new Error('late');
    }, options);
    const first = await run(8);
    const second = await run(12);
    expect(second.printed.slice(0, first.printed.length)).toEqual(first.printed);
    expect([first.failed.length, second.failed.length]).toEqual([1, 1]);
    const all = upTo(12).flatMap((task) => (task === 4 ? [] : partsOf(task)));
    expect(options.ordered ? second.printed : second.printed.sort()).toEqual(options.ordered ? all : all.sort());
  });

  it('the results of an earlier attempt are printed as stored in the journal', async () => {
    async function* failing() {
      yield 'early';
      throw new Error('again');
    }
    const { run } = printingJob((task, { attempt }) => (attempt === 1 && task === 1 ? failing() : task), {
      ...options,
      retry: 1,
    });
    const { printed } = await run(3);
    expect([printed.length, (await run(3)).printed]).toEqual([3, printed]);
  });
});

it.each([
  ['a result', (value: unknown) => value],
  [
    'a streamed result',
    function* (value: unknown) {
      yield value;
    },
  ],
])('%s that cannot be printed fails its task in the journal', async (_, give) => {
  const circle: unknown[] = [];
  circle.push(circle);
  const { run, path } = printingJob((task) => give(task === 0 ? circle : task));
  expect(await run(2)).toEqual({
    printed: [1],
    failed: [expect.stringContaining('the result is not serializable as JSON')],
  });
  expect(await readJournal(path).summary()).toMatchObject({ done: 1, failed: 1 });
});
