// The stack of an error begins with the line of the user's code that caused it.

import { join } from 'node:path';
import { inspect } from 'node:util';
import { createPool, mapAsync, pullFrom, workerPool } from 'rearguard';
import { fileJournal } from 'rearguard/journal';
import { inlineWorker } from 'rearguard/testing';
import type { Observable } from 'rxjs';
import { expect, it } from 'vitest';
import { expectNothingLeftBehind } from './support/leaks.js';
import { all, fixture } from './support/pools.js';
import { temporaryFolder } from './support/programs.js';

expectNothingLeftBehind();

const worker = fixture('workers/throws-anywhere.worker.mjs');
const errorOf = (job$: Observable<unknown>): Promise<Error> => all(job$).then(Error as never, (error) => error);

function usersLine(): never {
  throw new RangeError('failed');
}

/** The first line of the stack after the name and the message. */
function firstFrameOf(error: Error): string | undefined {
  expect(error.stack?.startsWith(`${error.name}: ${error.message}\n`)).toBe(true);
  return error.stack?.slice(String(error).length).split('\n')[1];
}

it.each([
  ['solver', 'TaskError'],
  ['timer', 'WorkerLostError'],
  ['setup', 'SpawnError'],
  ['teardown', 'TeardownError'],
])('shows the line that has thrown in the %s of a worker, in a %s', async (workerData, name) => {
  const error = await errorOf(workerPool({ scheduler: [1], worker, workerData, size: 1, maxCrashes: 1 }));
  expect([error.name, firstFrameOf(error)]).toEqual([name, expect.stringMatching(/usersLine .*throws-anywhere/)]);
});

it.each([
  ['SourceError', () => workerPool({ scheduler: usersLine, worker: inlineWorker(String) })],
  [
    'TooManyFailuresError',
    () => workerPool({ scheduler: [1, 2], worker: inlineWorker(usersLine), outcomes: true, maxFailuresInARow: 2 }),
  ],
])('shows the line that has thrown on the main thread, in a %s', async (name, job) => {
  const error = await errorOf(job());
  expect([error.name, firstFrameOf(error)]).toEqual([name, expect.stringMatching(/usersLine .*error-stacks/)]);
});

it('shows the line of a callback of mapAsync, in a dead letter', async () => {
  const errors: Error[] = [];
  await all(pullFrom([1]).pipe(mapAsync(usersLine, { deadLetters: ({ error }) => void errors.push(error) })));
  expect(errors.map(firstFrameOf)).toEqual([expect.stringMatching(/usersLine .*error-stacks/)]);
});

it('shows the line of a failure that a journal replays', async () => {
  const path = join(temporaryFolder(), 'job.db');
  const options = { scheduler: [1], worker, workerData: 'solver', size: 1, outcomes: true } as const;
  const run = () => all(workerPool({ ...options, journal: fileJournal(path, { id: String, replay: 'results' }) }));
  await run();
  const [replayed] = await run();
  expect(firstFrameOf(replayed?.error as Error)).toMatch(/usersLine .*throws-anywhere/);
});

it('shows the call of pool.run instead, because the cause has the line of the solver', async () => {
  await using pool = createPool(worker, { workerData: 'solver', size: 1 });
  const error = (await pool.run(1).catch((error) => error)) as Error;
  expect(error.stack).toContain('error-stacks.test.ts');
  expect((error.cause as Error).stack).toContain('usersLine');
});

it('shows the line that has thrown, and not those of a cause that was appended to the stack', async () => {
  const worker = inlineWorker(function usersLine() {
    const error = new Error('failed');
    error.stack += '\nCaused by: Error: inner\n    at library (library.js:1:1)';
    throw error;
  });
  expect(firstFrameOf(await errorOf(workerPool({ scheduler: [1], worker })))).toMatch(/usersLine .*error-stacks/);
});

it('lets the stack be logged, cloned and replaced, like that of any error', async () => {
  const error = await errorOf(workerPool({ scheduler: [1], worker: inlineWorker(usersLine) }));
  expect(structuredClone(error).stack).toBe(error.stack);
  expect(inspect(error).split('\n')[1]).toContain('usersLine');
  expect(Object.keys(error)).not.toContain('stack');
  error.stack = 'replaced';
  expect(error.stack).toBe('replaced');
});

it('keeps its own frames if the thrown value has none', async () => {
  const error = await errorOf(workerPool({ scheduler: [1], worker, workerData: 'text', size: 1 }));
  expect(firstFrameOf(error)).toMatch(/^ {4}at /);
});
