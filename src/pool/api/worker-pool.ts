import { defaultSize, workerProtocols } from '#platform';
import type {
  OnlyWithSolvers,
  SolverResult,
  SolversOf,
  SolverTask,
  WithSolver,
} from '../../base/contract/named-solvers.js';
import type { PayloadOptions, PoolOptions, WorkerPoolOptions } from '../../base/contract/pool-options.js';
import type { Scheduler } from '../../base/contract/scheduler.js';
import type {
  NamedWorker,
  OnlyWithFile,
  ResultOf,
  TaskOf,
  WorkerInput,
  WorkerModule,
  WorkerOf,
} from '../../base/contract/worker-input.js';
import { abortedBy } from '../../base/interop/abort-listeners.js';
import { SharedMissionRun } from '../mission/share-run-among-subscribers.js';
import { clockOf, openLinks } from '../open-workers.js';
import { checkLimit, checkWorkerPoolOptions } from '../options/check-options.js';
import type { PoolCore } from '../pool-types.js';
import { streamOf } from '../streams/feed-request.js';
import { createPool } from '../topology.js';
import { WorkerPool } from './worker-pool-observable.js';

// This signature is first, or TypeScript would take the file and the name for the types of task and result.
/**
 * Solves the tasks of a scheduler on a crew of workers. The next signature describes how.
 *
 * This one is for named solvers. Write the name after the file, because TypeScript cannot infer it
 * there: `workerPool<typeof import('./solve.worker.js'), 'hash'>(…)`.
 *
 * @typeParam M - `typeof import('./solve.worker.js')`.
 * @typeParam N - the name of the solver.
 * @typeParam P - what is emitted: what `processResult` returns, or the result of the solver without it.
 */
export function workerPool<
  M extends WorkerModule = never,
  N extends keyof SolversOf<M> = keyof SolversOf<M>,
  P = SolverResult<SolversOf<M>[N]>,
>(
  options: WithSolver<WorkerPoolOptions<SolverTask<SolversOf<M>[N]>, SolverResult<SolversOf<M>[N]>, P>, N> & {
    readonly worker: NamedWorker<SolversOf<M>>;
  },
  ...only: OnlyWithSolvers<SolversOf<M>>
): WorkerPool<NoInfer<P>>;
/**
 * Solves the tasks of a scheduler on a crew of workers and returns an Observable of the results. The crew stops when all
 * tasks are settled.
 *
 * ```marbles
 * Results come as they finish
 *
 * scheduler  a-b-c-(d|)
 * worker 1   a====-d====-----
 * worker 2   --b=c======-----
 * pool$      ----BA-----(CD|)
 * ```
 *
 * **Backpressure** At most `queueCapacity + size × concurrency` tasks of the scheduler are pulled and unsettled at any
 * time. An Observable is paused if it comes from this package; otherwise its `overflow` policy applies. Results that wait
 * for a later stage of the pipe or for `processResult` count against `resultCapacity` and `resultBytes`, so a slow
 * consumer slows down the workers.
 *
 * **Cancellation** When the last subscriber unsubscribes, or `signal` is aborted, the scheduler is closed, waiting
 * tasks are dropped and running ones are aborted. The workers run `teardown` and stop, by force after `stopTimeout`.
 *
 * **Guarantees** Every pulled task ends as exactly one of done, failed or cancelled. The scheduler's `return()` runs
 * exactly once. When the Observable completes or errors, no thread, timer or listener is left.
 *
 * @typeParam T - task.
 * @typeParam R - result.
 * @typeParam P - what is emitted: what `processResult` returns, or `R` without it.
 * @param options - the scheduler, the worker, and all options of `PoolOptions` and `SolveOptions`.
 * @returns an Observable whose subscribers share one run. The first subscriber starts the crew, later ones receive the
 * results from then on, and the crew stops when the last one unsubscribes.
 *
 * It completes when the scheduler has finished, every task is settled and its results are delivered, and every worker
 * has torn down and stopped. Subscribing again then starts a new run, or errors with `SourceError` if the scheduler can
 * be read only once.
 *
 * It errors after all workers have stopped, with one of these:
 * - the `TaskError` of the first failed task, unless `deadLetters` is given; this may be a `TaskTimeoutError` or a
 *   `WorkerLostError`;
 * - `SpawnError`: no worker could be started;
 * - `SourceError` or `OverflowError`: the scheduler failed. The results of all tasks that were pulled before are
 *   emitted first;
 * - `TeardownError`: a worker failed to tear down;
 * - the reason of the signal, or what `processResult` threw.
 * @throws OptionError: an option is missing, unknown or invalid. Nothing was started.
 * @example
 * {@includeCode ../../../docs/snippets/readme/stream.ts}
 */
export function workerPool<T, R, P = R>(options: WorkerPoolOptions<T, R, P>): WorkerPool<NoInfer<P>>;
/**
 * As above, with `payload`: the tasks are of type `M`, and the solver gets a part of each. All types are inferred.
 *
 * @typeParam K - the names of the options. Without `payload`, this signature stays out of the compiler's messages.
 */
export function workerPool<K extends string, M, T, R, P = R>(
  options: Record<K, unknown> &
    PoolOptions<T> &
    PayloadOptions<M, NoInfer<T>, R, P> & { readonly scheduler: Scheduler<M>; readonly worker: WorkerInput<T, R> },
  ...only: 'payload' extends K ? [] : [payload: never]
): WorkerPool<NoInfer<P>>;
/**
 * Solves the tasks of a scheduler, with the types of task and result taken from the worker file. Otherwise it works like
 * the other signature.
 *
 * If `processResult` returns another type than the worker, write it after the file: `workerPool<typeof
 * import('./solve.worker.js'), string>(…)`. Or let TypeScript infer everything from a worker whose type is `WorkerOf`, as
 * in the example.
 *
 * @typeParam M - `typeof import('./solve.worker.js')`.
 * @typeParam P - what is emitted: what `processResult` returns, or the result of the worker without it.
 * @param options - the scheduler, the worker, and all options of `PoolOptions` and `SolveOptions`.
 * @param only - nothing; see `OnlyWithFile`.
 * @example
 * {@includeCode ../../../docs/snippets/guides/save.ts}
 */
export function workerPool<M extends WorkerModule = never, P = ResultOf<M>>(
  options: WorkerPoolOptions<TaskOf<M>, ResultOf<M>, P> & { readonly worker: WorkerOf<M> },
  ...only: OnlyWithFile<M, P>
): WorkerPool<P>;
/**
 * As above, for a `processResult` that returns another type than the worker. TypeScript cannot infer that type beside
 * the written type of the file, so the results are `unknown`. The signature above says how to get their type.
 *
 * @typeParam M - `typeof import('./solve.worker.js')`.
 */
export function workerPool<M extends WorkerModule = never>(
  options: WorkerPoolOptions<TaskOf<M>, ResultOf<M>, unknown> & {
    readonly worker: WorkerOf<M>;
    readonly processResult: NonNullable<unknown>;
  },
  ...only: OnlyWithFile<M>
): WorkerPool<unknown>;
/**
 * As above, for a worker that carries the types of its named solvers; see `WorkerOf`. All types are inferred.
 *
 * @typeParam _Inferred - nothing: it reserves this signature for calls without written types.
 * @typeParam S - the solvers by their names.
 * @typeParam N - the name of the solver.
 * @typeParam P - what is emitted: what `processResult` returns, or the result of the solver without it.
 */
export function workerPool<
  _Inferred extends never = never,
  S = never,
  N extends keyof S = keyof S,
  P = SolverResult<S[N]>,
>(
  options: WithSolver<WorkerPoolOptions<SolverTask<S[N]>, SolverResult<S[N]>, P>, N> & {
    readonly worker: NamedWorker<S>;
  },
  ...only: OnlyWithSolvers<S>
): WorkerPool<NoInfer<P>>;
export function workerPool<T, R, P>(given: unknown): WorkerPool<NoInfer<P>> {
  let options = checkWorkerPoolOptions<T, R>(
    given as WorkerPoolOptions<T, R>,
    { size: defaultSize() },
    workerProtocols,
  );
  const request = streamOf(options.scheduler, options);
  // Each run needs its own. The first call refuses `setupData` that no worker could receive.
  const links = () => openLinks(options.worker, options);
  links();
  const refusal = () => abortedBy(options.signal);
  let latest: PoolCore | undefined;
  const shared = new SharedMissionRun((consumer, inContext, started, ended) => {
    const core = createPool(options, links(), clockOf(options.worker), true);
    latest = core;
    started(core);
    const handle = core.feed(request({ wanted: 'values', consumer, inContext, isMission: true, ended }));
    return { core, handle };
  }, refusal);
  return new WorkerPool<P>(shared, (option, given) => {
    options = { ...options, ...checkLimit(option, given, options.window) };
    latest?.setLimit(option, given);
  });
}
