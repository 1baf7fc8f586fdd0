import { createPool, type Pool, type PoolOptions, type WorkerSource } from 'rearguard';
import solver from '../fixtures/any.worker.mjs';
import type { TestTask } from './pools.js';

/**
 * Like `open`, but runs the solver on the current thread, which avoids the cost of starting threads. Use it to test
 * main-thread logic, with tasks that neither block nor exit.
 */
export const openInline = (options: PoolOptions = {}): Pool<TestTask, unknown> =>
  createPool(solver as unknown as WorkerSource<TestTask, unknown>, { size: 2, ...options });
