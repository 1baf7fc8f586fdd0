import { defaultSize, workerProtocols } from '#platform';
import type { WorkerPoolOptions } from '../../base/types/pool-options.js';
import { openLinks } from '../link-factory.js';
import { checkWorkerPoolOptions } from '../options/check-options.js';
import { SharedRun } from '../shared-run.js';
import { defineStream } from '../streams/definition.js';
import { PoolObservable } from './pool-observable.js';

/**
 * Runs tasks on a pool of workers and returns an Observable of the results. The tasks come from the `scheduler`, which
 * is the task source, not an RxJS scheduler. The workers stop when all tasks have settled.
 *
 * ```marbles
 * Results are emitted as tasks finish
 *
 * scheduler  a-b-c-(d|)
 * worker 1   a====-d====-----
 * worker 2   --b=c======-----
 * pool$      ----BA-----(CD|)
 * ```
 *
 * The worker file provides the solver, which is its task handler. Files that call `expose` from threads.js work
 * unchanged, as do plain modules that export functions (in Node). Use `exposeSolver` to get lifecycle hooks and a
 * `TaskContext`.
 *
 * **Backpressure** At most `queueCapacity + size × concurrencyPerWorker` tasks of the scheduler are pulled and
 * unsettled at any time. An Observable is paused if it comes from this package; otherwise it is buffered: see
 * `pullFrom`. Results that wait for a downstream stage or for `processResult` count against `queueCapacity`, so a slow
 * consumer slows down the workers.
 *
 * **Cancellation** When the last subscriber unsubscribes, or `signal` is aborted, the scheduler is closed, waiting
 * tasks are dropped and running ones are aborted. The workers run `teardown` and stop, or are terminated after
 * `stopTimeout`.
 *
 * **Guarantees** Every pulled task ends as exactly one of done, failed or cancelled. The scheduler's `return()` runs
 * exactly once. When the Observable completes or errors, no thread, timer or listener is left, except for a thread that
 * is still in a native call; see `PoolOptions.stopTimeout`.
 *
 * @typeParam T - the task type. Like all type parameters, it is inferred: give the worker its types with `WorkerOf`.
 * @typeParam R - the result type.
 * @typeParam P - the emitted type: what `processResult` returns, or the result without it.
 * @param options - the scheduler, the worker, and all options of `PoolOptions` and `SolveOptions`.
 * @returns an Observable whose subscribers share one run. The first subscriber starts the workers, later ones receive
 *   the results from then on, and the workers stop when the last one unsubscribes.
 *
 * It completes when the scheduler has finished, every task is settled and its results are delivered, and every worker
 * has torn down and stopped. Subscribing again then starts a new run, or errors with `SourceError` if the scheduler can
 * be read only once.
 *
 * It errors after all workers have stopped, with one of these:
 * - the `TaskError` of the first failed task, unless `deadLetters` or `onOutcome` is given; this may be a
 *   `TaskTimeoutError` or a `WorkerLostError`;
 * - `SpawnError`: no worker could be started;
 * - `SourceError` or `OverflowError`: the scheduler failed. The results of all tasks that were pulled before are
 *   emitted first;
 * - `TeardownError`: a worker failed to tear down;
 * - the reason of the signal, or what `processResult` threw.
 * @throws OptionError: an option is missing, unknown or invalid. Nothing was started.
 * @example
 * The file `words.worker.ts`:
 * {@includeCode ../../../docs/snippets/guides/words.worker.ts}
 * The main file:
 * {@includeCode ../../../docs/snippets/guides/worker-pool.ts}
 */
export function workerPool<
  // biome-ignore lint/suspicious/noExplicitAny: without a scheduler nothing is inferred, and `unknown` would blame the worker
  T = any,
  R = unknown,
  P = R,
>(options: WorkerPoolOptions<T, R, P>): PoolObservable<NoInfer<P>> {
  return workerPoolFactory<P>(options)();
}

/** Checks the options of `workerPool`, and returns a function that creates independent pools with them. */
export function workerPoolFactory<P>(given: unknown): () => PoolObservable<P> {
  const options = checkWorkerPoolOptions(
    given as WorkerPoolOptions<unknown, unknown>,
    { size: defaultSize() },
    workerProtocols,
  );
  const definition = defineStream(options.scheduler, options, options);
  // This rejects `workerData` that no worker could receive.
  openLinks(options.worker, options);
  return () => new PoolObservable(new SharedRun(options, definition));
}
