import { createPool, workerPool } from 'rearguard';
import { inlineWorker } from 'rearguard/testing';
import { afterAll, expect, test } from 'vitest';
import { optionHint } from '../../../src/options/hints.js';
import { solveOn } from '../../support/solve-on.js';

const worker = inlineWorker((n: number) => n);
const pool = createPool(worker, { size: 1 });
afterAll(() => pool.close());

const POOLS = 'createPool, workerPool and solveWith(worker)';
const STREAMS = 'solveWith and workerPool';
const CONCURRENCY = 'concurrencyPerWorker (tasks at a time in each worker) or size (number of workers)';
const as = (options: object): never => options as never;

const places: Record<string, (options: object) => unknown> = {
  createPool: (options) => createPool(worker, as(options)),
  solve: (options) => solveOn(pool, [], as(options)),
  run: (options) => pool.run(1, as(options)),
  workerPool: (options) => workerPool({ scheduler: [], worker, ...options } as never),
};

test.each([
  ['createPool', 'concurrency', `use ${CONCURRENCY}`],
  ['createPool', 'concurrentTasksPerWorker', `use ${CONCURRENCY}`],
  ['run', 'maxAttempts', 'use retry (retries after an error) or maxCrashes (workers that one task may crash)'],
  ['solve', 'size', `it is an option of ${POOLS}`],
  ['run', 'concurrencyPerWorker', `it is an option of ${POOLS}`],
  ['workerPool', 'transfer', 'use transferList'],
  ['workerPool', 'maxQueue', 'it is an option of createPool'],
  ['createPool', 'priority', `it is an option of ${STREAMS}, and of run`],
  ['createPool', 'maxThreads', 'use size, a number or { min, max }'],
  ['createPool', 'numThreads', 'use size, a number or { min, max }'],
  ['workerPool', 'maxWorkers', 'use size, a number or { min, max }'],
  ['solve', 'maxWorkers', `use size, a number or { min, max }; an option of ${POOLS}`],
  ['createPool', 'maxExecutionTime', 'use timeout, in milliseconds'],
  ['run', 'taskTimeout', 'use timeout, in milliseconds'],
  ['createPool', 'taskTimeout', 'use timeout, in milliseconds'],
  ['createPool', 'jobTimeout', 'use timeout, in milliseconds'],
  ['run', 'timeoutMs', 'did you mean "timeout"?'],
  ['createPool', 'spawnTimeout', 'use startTimeout, in milliseconds'],
  ['createPool', 'isolateWorkers', 'use recycle: { maxTasks: 1 }'],
  [
    'createPool',
    'filename',
    'the worker is an argument of createPool and solveWith, and the option worker of workerPool: a URL',
  ],
  [
    'createPool',
    'teardown',
    'setup, teardown and onBroadcast are hooks: the second argument of exposeSolver in the worker file',
  ],
  ['createPool', 'argv', 'set it in a worker factory: () => new Worker(url, { … })'],
])('%s suggests the correct option for %s', async (place, name, advice) => {
  const given = new Promise((resolve) => resolve(places[place]?.({ [name]: 1 })));
  await expect(given).rejects.toMatchObject({
    name: 'OptionError',
    option: name,
    message: `unknown option "${name}": ${advice}`,
  });
});

test('functions other than pools have their own option names', () => {
  expect(optionHint('signal', ['signals', 'timeout'])).toBeUndefined();
});
