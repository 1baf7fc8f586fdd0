import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import { createPool, SpawnError, workerPool } from 'rearguard';
import { afterEach, expect, it } from 'vitest';
import { expectNothingLeftBehind } from '../support/footprint.js';
import { anyWorker, report } from '../support/pools.js';

expectNothingLeftBehind();

let made: Worker[] = [];
afterEach(async () => {
  // The pool has terminated these workers. This waits until they have exited.
  await Promise.all(made.map(async (worker) => worker.threadId === -1 || (await once(worker, 'exit'))));
  made = [];
});

function make(): Worker {
  const worker = new Worker(anyWorker);
  made.push(worker);
  return worker;
}

/** Imitates the constructor that Vite's `?worker` import returns. */
const WorkerWrapper = (_options: unknown): Worker => make();
const later = async (_options: unknown): Promise<Worker> => make();

/** Creates an object that imitates a Worker. */
const imitation = (ends: string[]) => (_options: unknown) => ({
  postMessage: () => undefined,
  terminate: () => ends.push('ended'),
});

it.each([
  ['returns a worker', WorkerWrapper],
  ['promises a worker', later],
])('ends a pool whose function with a parameter %s, and says which form works', async (_, worker) => {
  const pool = createPool(worker as never, { size: 2, concurrencyPerWorker: 2 });
  for (const task of [1, 2, 3]) {
    const error = await pool.run(task).catch((thrown: unknown) => thrown);
    expect(error).toBeInstanceOf(SpawnError);
    expect((error as Error).message).toContain('such as () => new PrimesWorker()');
  }
  await pool.close();
  expect(made).toHaveLength(1);
});

it('ends a mission of such a function', async () => {
  const { failure } = await report(workerPool({ scheduler: [1, 2, 3], worker: WorkerWrapper as never, size: 1 }));
  expect(failure?.error).toBeInstanceOf(SpawnError);
  expect(made).toHaveLength(1);
});

it('ends what only imitates a worker', async () => {
  const ends: string[] = [];
  const pool = createPool(imitation(ends) as never, { size: 1 });
  await expect(pool.run(1)).rejects.toBeInstanceOf(SpawnError);
  await pool.close();
  expect(ends).toEqual(['ended']);
});

it('ends the worker that a function without parameters promises, and says what it must return', async () => {
  const pool = createPool((async () => make()) as never, { size: 1 });
  await expect(pool.run(1)).rejects.toMatchObject({
    name: 'SpawnError',
    cause: { message: 'the worker factory must return a Worker of node:worker_threads: got an instance of Promise' },
  });
  await pool.close();
  expect(made).toHaveLength(3);
});
