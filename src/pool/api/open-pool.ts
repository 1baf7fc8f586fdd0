import { defaultSize, workerProtocols } from '#platform';
import type { OnlyWithSolvers, SolversOf } from '../../base/contract/named-solvers.js';
import type { OpenPoolOptions } from '../../base/contract/pool-options.js';
import type {
  NamedWorker,
  OnlyWithFile,
  ResultOf,
  SolversOfWorker,
  TaskOf,
  WorkerInput,
  WorkerModule,
  WorkerOf,
} from '../../base/contract/worker-input.js';
import { clockOf, openLinks } from '../open-workers.js';
import { checkOpenPoolOptions, checkTaskOptions, checkWorker } from '../options/check-options.js';
import { streams } from '../streams/result-streams.js';
import { createPool } from '../topology.js';
import type { NamedPool } from './named-pool.js';
import { Pool } from './pool.js';
import { reuse } from './shared-pool-hook.js';

/**
 * Opens a pool that lives as long as the application. Use `run` for single tasks and `solve` or `outcomes` for streams
 * of tasks, as many at the same time as you like.
 *
 * The workers start at once. While they are ready and idle, they do not keep the process alive. A program that forgets
 * to call `close` therefore still ends, but its `teardown` hooks do not run.
 *
 * @typeParam T - task.
 * @typeParam R - result.
 * @param worker - what solves the tasks: a URL, a factory or a solver; see `WorkerInput`.
 * @param options - options of the pool.
 * @returns the pool. It accepts tasks at once, before its workers are ready.
 * @throws OptionError: an option is unknown or invalid. No worker was started. While no worker can be started, the
 * calls reject with `SpawnError`.
 * @example
 * {@includeCode ../../../docs/snippets/guides/first-pool.ts}
 */
export function openPool<T, R>(worker: WorkerInput<T, R>, options?: OpenPoolOptions<NoInfer<T>>): Pool<T, R>;
/**
 * Opens a pool, with the types of task and result taken from the worker file. Otherwise it works like the other
 * signature.
 *
 * @typeParam M - `typeof import('./solve.worker.js')`.
 * @param only - nothing; see `OnlyWithFile`.
 */
export function openPool<M extends WorkerModule = never>(
  worker: WorkerOf<M>,
  options?: OpenPoolOptions<TaskOf<M>>,
  ...only: OnlyWithFile<M>
): Pool<TaskOf<M>, ResultOf<M>>;
/**
 * Opens a pool for a worker file with named solvers; see `exposeSolvers`.
 *
 * @typeParam M - `typeof import('./solve.worker.js')`.
 */
export function openPool<M extends WorkerModule = never>(
  worker: NamedWorker<SolversOf<M>>,
  options?: OpenPoolOptions,
  ...only: OnlyWithSolvers<SolversOf<M>>
): NamedPool<SolversOf<M>>;
/**
 * As above, for a worker that carries the types of its solvers; see `WorkerOf`.
 *
 * @typeParam W - the worker.
 */
export function openPool<W extends NamedWorker<unknown> = never>(
  worker: W,
  options?: OpenPoolOptions,
  ...only: OnlyWithSolvers<SolversOfWorker<W>>
): NamedPool<SolversOfWorker<W>>;
export function openPool<T, R>(worker: unknown, given?: OpenPoolOptions): unknown {
  const checked = checkWorker<T, R>(worker, workerProtocols);
  const options = checkOpenPoolOptions(given, { size: defaultSize() });
  const open = (): Pool<T, R> =>
    new Pool<T, R>(
      createPool(options, openLinks(checked, options), clockOf(checked)),
      streams<T, R>({ ...options, worker: checked }),
      checkTaskOptions,
    );
  return reuse.pool?.({ worker: checked, options }, open) ?? open();
}
