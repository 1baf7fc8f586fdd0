import { defaultSize, workerProtocols } from '#platform';
import { OptionError } from '../../base/errors/error-classes.js';
import type { CreatePoolOptions } from '../../base/types/pool-options.js';
import type { WorkerSource } from '../../base/types/worker-source.js';
import { unwrapWorker } from '../../workers/adapted-worker.js';
import { clockOf, openLinks } from '../link-factory.js';
import {
  adaptToWorker,
  type CheckedPoolOptions,
  type CheckedWorker,
  checkCreatePoolOptions,
  checkWorker,
} from '../options/check-options.js';
import { PoolEngine } from '../pool-engine.js';
import { Pool } from './pool.js';

/**
 * Creates a long-lived worker pool. Use `Pool.run` for single tasks and `solveWith` for streams of tasks. Any number of
 * calls and streams can share the pool.
 *
 * ```marbles
 * The workers stay until close()
 *
 * run()     ab--------c-------
 * close()   ------------!-----
 * worker 1  a====-----c===----
 * worker 2  -b=---------------
 * results   ---B-A--------(C|)
 * ```
 *
 * The worker file provides the solver, which is its task handler. Files that call `expose` from threads.js work
 * unchanged, as do plain modules that export functions (in Node). Use `exposeSolver` to get lifecycle hooks and a
 * `TaskContext`.
 *
 * **Lifetime** The workers start immediately. While they are ready and idle, they do not keep the process alive. A
 * program that forgets to call `close` therefore still exits, but its `teardown` hooks do not run.
 *
 * @typeParam T - the task type. Like all type parameters, it is inferred: give the worker its types with `WorkerOf`.
 * @typeParam R - the result type.
 * @typeParam S - the named solvers of the worker.
 * @param worker - the URL of the worker file, or a factory; see `WorkerSource`.
 * @param options - options of the pool.
 * @returns the pool. It accepts tasks immediately, before its workers are ready.
 * @throws OptionError: an option is unknown or invalid. No worker was started. While no worker can be started, the
 * calls reject with `SpawnError`.
 * @example
 * The file `words.worker.ts`:
 * {@includeCode ../../../docs/snippets/guides/words.worker.ts}
 * The main file:
 * {@includeCode ../../../docs/snippets/guides/first-pool.ts}
 */
export function createPool<T, R, S = unknown>(
  worker: WorkerSource<T, R, S>,
  options?: CreatePoolOptions,
): Pool<T, R, S> {
  const { target, adapters } = unwrapWorker(worker);
  const { solver, spread, payload } = adapters;
  if (payload) {
    const advice = 'create the pool first, then use solveWith(withPayload(pool, …))';
    throw new OptionError('worker', worker, `createPool does not support withPayload(worker): ${advice}`);
  }
  const checked = checkWorker(target, workerProtocols);
  const config = adaptToWorker(
    checked,
    { ...checkCreatePoolOptions(options, { size: defaultSize() }), spread },
    options,
  );
  const open = (): Pool<T, R, S> => {
    const links = openLinks(checked, config);
    const engine = new PoolEngine({
      worker: checked,
      options: config,
      links,
      clock: clockOf(checked),
      isOneOff: false,
    });
    return new Pool(engine, { ...config, worker: checked }, solver);
  };
  return reuse.pool?.({ worker: checked, options: config, solver }, open) ?? open();
}

/** The validated arguments of `createPool`. */
export interface PoolArguments {
  readonly worker: CheckedWorker<never, unknown>;
  readonly options: CheckedPoolOptions;
  readonly solver: string | undefined;
}

/**
 * A hook that `sharedPool` sets while it runs its callback, to make `createPool` return an existing pool. Using a hook
 * instead of an import keeps `sharedPool` out of bundles that do not use it.
 */
export const reuse: {
  pool?: (<T, R, S>(poolArguments: PoolArguments, open: () => Pool<T, R, S>) => Pool<T, R, S>) | undefined;
} = {};
