import type { CheckedWorker } from '../../workers/check-worker.js';
import type { CheckedPoolOptions } from '../options/pool-option-rules.js';
import type { Pool } from './pool.js';

/** What a pool is opened with. */
export interface Recipe {
  readonly worker: CheckedWorker<never, unknown>;
  readonly options: CheckedPoolOptions;
}

/**
 * Set while `sharedPool` runs its function: returns the pool that `openPool` then returns. It is a variable, so that pages without shared pools do not load their code.
 */
export const reuse: { pool?: (<T, R, S>(recipe: Recipe, open: () => Pool<T, R, S>) => Pool<T, R, S>) | undefined } = {};
