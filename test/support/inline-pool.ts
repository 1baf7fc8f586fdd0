import { createPool, type Pool, type PoolOptions, type WorkerSource } from 'rearguard';
import solver from '../fixtures/any.worker.mjs';
import { runPool, type TestTask } from './pools.js';

/** The solver of `anyWorker`, which a pool runs on the current thread. */
export const inlineSolver = solver as unknown as WorkerSource<TestTask, unknown>;

/**
 * Like `open`, but runs the solver on the current thread, which avoids the cost of starting threads. Use it to test
 * main-thread logic, with tasks that neither block nor exit.
 */
export const openInline = (options: PoolOptions = {}): Pool<TestTask, unknown> =>
  createPool(inlineSolver, { size: 2, ...options });

/** Like `runPool`, but runs the solver on the current thread. */
export const runInline: typeof runPool = (scheduler, options) =>
  runPool(scheduler, { worker: inlineSolver, isolation: undefined, ...options });
