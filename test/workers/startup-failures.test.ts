import { Worker } from 'node:worker_threads';
import { createPool, fromThread, SpawnError } from 'rearguard';
import { expect, it } from 'vitest';
import { expectNothingLeftBehind } from '../support/leaks.js';
import { anyWorker, fixture, runPool, type TestTask, typedFixture } from '../support/pools.js';
import { normalizeStartTimeout } from '../support/start-timeout.js';

expectNothingLeftBehind();

const tasks = [{ do: 'echo', value: 1 }];

it('ends with the real cause when the worker file throws at the top level', async () => {
  const worker = fixture('throws-at-start.worker.mjs');
  const cause = { message: 'broken at the top' };
  const { failure } = await runPool(tasks, { worker });
  expect(failure?.error).toBeInstanceOf(SpawnError);
  expect(failure?.error).toMatchObject({ name: 'SpawnError', message: expect.stringContaining(worker.href), cause });
});

it('suggests checking the syntax, because Node does not name the file', async () => {
  const { failure } = await runPool(tasks, { worker: fixture('syntax-error.worker.mjs') });
  expect(failure?.error).toBeInstanceOf(SpawnError);
  expect(failure?.error).toMatchObject({ cause: { name: 'SyntaxError' } });
  expect((failure?.error as Error | undefined)?.message).toContain(
    `while loading ${fixture('syntax-error.worker.mjs').href}, or a file that it imports: \`node --check\` shows the line`,
  );
});

const forgotten = fixture('forgets-to-expose.worker.mjs');

it('suggests calling exposeSolver if the file ends without doing so', async () => {
  const { failure } = await runPool(tasks, { worker: forgotten });
  expect((failure?.error as Error | undefined)?.message).toContain(
    `ended before it was ready (exit code 0): does ${forgotten.href} call exposeSolver?`,
  );
});

it('gives the same hint for a worker from a factory and for a scheduler', async () => {
  const { failure } = await runPool(tasks, { worker: () => new Worker(forgotten) });
  expect((failure?.error as Error | undefined)?.message).toContain('does the worker script call exposeSolver?');
  const { failure: ofScheduler } = await runPool(fromThread<TestTask>(forgotten));
  expect((ofScheduler?.error as Error | undefined)?.message).toContain(`does ${forgotten.href} call exposeScheduler?`);
});

it('reports a worker file that exits before it is ready', async () => {
  const { failure } = await runPool(tasks, { worker: fixture('exits-at-start.worker.mjs') });
  expect(failure?.error).toBeInstanceOf(SpawnError);
  expect((failure?.error as Error | undefined)?.message).toContain('exited with code 9');
});

it('ends with the error of setup, its code included', async () => {
  const { failure } = await runPool(tasks, { workerData: { failSetup: true } });
  expect(failure?.error).toBeInstanceOf(SpawnError);
  expect(failure?.error).toMatchObject({ cause: { message: 'no database', code: 'E_SETUP' } });
});

it.each([
  ['setup never ends', { workerData: { hangSetup: true } }, ''],
  [
    'the file exposes no solver',
    { worker: fixture('exposes-nothing.worker.mjs') },
    `: is ${fixture('exposes-nothing.worker.mjs').href} slow to load or stuck in a top-level await, or does it not call exposeSolver?`,
  ],
])('fails after startTimeout when %s', async (_, options, why) => {
  const { failure } = await runPool(tasks, { size: 1, startTimeout: 150, ...options });
  expect(failure?.error).toBeInstanceOf(SpawnError);
  expect(normalizeStartTimeout(failure?.error)).toContain(`was not ready within 150 ms (startTimeout)${why}`);
});

it('ends with what the factory threw', async () => {
  const worker = (): Worker => {
    throw new Error('no worker today');
  };
  const { failure } = await runPool(tasks, { worker });
  expect(failure?.error).toMatchObject({ name: 'SpawnError', cause: { message: 'no worker today' } });
});

it('ends with a clear error when the factory returns something else', async () => {
  const { failure } = await runPool(tasks, { worker: (() => 42) as never });
  expect(failure?.error).toMatchObject({
    name: 'SpawnError',
    cause: { message: 'the worker factory must return a Worker of node:worker_threads: got 42' },
  });
});

it('rejects every call on an open pool that cannot start, including later calls', async () => {
  const pool = createPool(typedFixture<number, number>('no-such.worker.mjs'), { size: 2 });
  await expect(pool.run(1)).rejects.toBeInstanceOf(SpawnError);
  await expect(pool.run(2)).rejects.toBeInstanceOf(SpawnError);
  await pool.close();
});

it.each([1, 2])('ends when the factory returns the same worker again, with size %i', async (size) => {
  const warm = new Worker(anyWorker);
  const { failure } = await runPool(tasks, { worker: () => warm, size, startTimeout: 2_000 });
  expect(failure?.error).toBeInstanceOf(SpawnError);
  expect((failure?.error as Error | undefined)?.message).toContain('must create a new worker each time');
});
