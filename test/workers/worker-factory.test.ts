import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import { createPool } from 'rearguard';
import { afterEach, expect, it } from 'vitest';
import { expectNothingLeftBehind } from '../support/leaks.js';
import { anyWorker } from '../support/pools.js';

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

it('terminates the worker of an async factory, and explains what a factory must return', async () => {
  const pool = createPool((async () => make()) as never, { size: 1 });
  await expect(pool.run(1)).rejects.toMatchObject({
    name: 'SpawnError',
    cause: { message: 'the worker factory must return a Worker of node:worker_threads: got an instance of Promise' },
  });
  await pool.close();
  expect(made).toHaveLength(3);
});
