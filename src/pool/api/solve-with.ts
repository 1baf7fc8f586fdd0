import type { Observable, OperatorFunction } from 'rxjs';
import type { OnlyWithSolvers, SolverResult, SolversOf, SolverTask } from '../../base/contract/named-solvers.js';
import type { PayloadOptions, PoolOptions, SolveOptions } from '../../base/contract/pool-options.js';
import type {
  NamedWorker,
  OnlyWithFile,
  ResultOf,
  TaskOf,
  WorkerInput,
  WorkerModule,
  WorkerOf,
} from '../../base/contract/worker-input.js';
import { asGiven } from '../../base/interop/pollution.js';
import { checkSolveOptions } from '../options/check-options.js';
import type { NamedPool, NamedSolveOptions } from './named-pool.js';
import { type HasCrew, Pool } from './pool.js';
import { workerPool } from './worker-pool.js';

/**
 * Returns an operator that solves the tasks of an Observable.
 *
 * This signature is for `payload`: the source emits `M`, and the solver gets a part of each. All types are inferred.
 *
 * @typeParam _Inferred - nothing: it reserves this signature for calls without written types.
 * @typeParam C - options of the crew: those of `PoolOptions` with a worker, none with an open pool.
 */
export function solveWith<_Inferred extends never, M, T, R, P = R, C = PoolOptions<T>>(
  solver: (Pool<T, R> & HasCrew<C>) | WorkerInput<T, R>,
  options: PayloadOptions<M, NoInfer<T>, R, P> & NoInfer<C>,
): OperatorFunction<M, NoInfer<P>>;
// This signature is before the general one, or TypeScript would take the file and the name for the types of task and result.
/**
 * As below, for named solvers. Write the name after the file, because TypeScript cannot infer it
 * there: `solveWith<typeof import('./solve.worker.js'), 'hash'>(…)`.
 *
 * @typeParam M - `typeof import('./solve.worker.js')`.
 * @typeParam N - the name of the solver.
 * @typeParam P - what is emitted: what `processResult` returns, or the result of the solver without it.
 */
export function solveWith<
  M extends WorkerModule = never,
  N extends keyof SolversOf<M> = keyof SolversOf<M>,
  P = SolverResult<SolversOf<M>[N]>,
>(
  worker: NamedWorker<SolversOf<M>>,
  options: PoolOptions & NamedSolveOptions<SolversOf<M>, N, P>,
  ...only: OnlyWithSolvers<SolversOf<M>>
): OperatorFunction<SolverTask<SolversOf<M>[N]>, P>;
/**
 * Returns an operator that solves the tasks of an Observable: `source$.pipe(solveWith(pool))`.
 *
 * With an open pool, the tasks share its crew. With a worker, each subscription starts a crew of its own, which stops
 * before the result completes or errors.
 *
 * **Backpressure** When its queue is full, it pauses the stages before it, across ordinary operators: `pullFrom`,
 * `mapAsync` and other pools. Later stages can pause it in turn. The `overflow` policy applies to a source that cannot be
 * paused, such as `from(array)`: by default it may be 256 MiB ahead.
 *
 * **Cancellation** Unsubscribing unsubscribes from the source and aborts its tasks. An open pool stays open.
 *
 * @typeParam T - task.
 * @typeParam R - result.
 * @typeParam P - what is emitted: what `processResult` returns, or `R` without it.
 * @typeParam C - options of the crew: those of `PoolOptions` with a worker, none with an open pool.
 * @param solver - an open pool, or what solves the tasks; see `WorkerInput`.
 * @param options - options of the stream, and with a worker those of its crew.
 * @returns an operator. The Observable that it returns behaves like that of `Pool.solve`, or like that of `workerPool`.
 * @throws OptionError: an option is unknown or invalid. Thrown when `solveWith` is called with an open pool, and when the
 * operator is applied, by `pipe`, with a worker.
 * @example
 * {@includeCode ../../../docs/snippets/guides/first-pipeline.ts}
 */
export function solveWith<T, R, P = R, C = PoolOptions<T>>(
  solver: (Pool<T, R> & HasCrew<C>) | WorkerInput<T, R>,
  options?: SolveOptions<T, R, P> & NoInfer<C>,
): OperatorFunction<T, NoInfer<P>>;
/**
 * Returns an operator that solves the tasks of an Observable, with the types of task and result taken from the worker
 * file. Otherwise it works like the other signature.
 *
 * If `processResult` returns another type than the worker, give the types to the worker itself with `WorkerOf`.
 *
 * @typeParam M - `typeof import('./solve.worker.js')`.
 * @param only - nothing; see `OnlyWithFile`.
 */
export function solveWith<M extends WorkerModule = never>(
  worker: WorkerOf<M>,
  options?: PoolOptions<TaskOf<M>> & SolveOptions<TaskOf<M>, ResultOf<M>>,
  ...only: OnlyWithFile<M>
): OperatorFunction<TaskOf<M>, ResultOf<M>>;
/**
 * As above, for a `processResult` that returns another type than the worker. The results are `unknown`: give the URL the
 * type `WorkerOf`, and theirs is inferred.
 *
 * @typeParam M - `typeof import('./solve.worker.js')`.
 */
export function solveWith<M extends WorkerModule = never>(
  worker: WorkerOf<M>,
  options: PoolOptions<TaskOf<M>> &
    SolveOptions<TaskOf<M>, ResultOf<M>, unknown> & { readonly processResult: NonNullable<unknown> },
  ...only: OnlyWithFile<M>
): OperatorFunction<TaskOf<M>, unknown>;
/**
 * As above, for an open pool with named solvers, or a worker that carries their types. All types are inferred.
 *
 * @typeParam _Inferred - nothing: it reserves this signature for calls without written types.
 * @typeParam S - the solvers by their names.
 * @typeParam N - the name of the solver.
 * @typeParam P - what is emitted: what `processResult` returns, or the result of the solver without it.
 * @typeParam C - options of the crew: those of `PoolOptions` with a worker, none with an open pool.
 */
export function solveWith<
  _Inferred extends never = never,
  S = never,
  N extends keyof S = keyof S,
  P = SolverResult<S[N]>,
  C = PoolOptions,
>(
  solver: (NamedPool<S> & HasCrew<C>) | NamedWorker<S>,
  options: NamedSolveOptions<S, N, P> & NoInfer<C>,
  ...only: OnlyWithSolvers<S>
): OperatorFunction<SolverTask<S[N]>, NoInfer<P>>;
export function solveWith<T, R, P>(
  target: unknown,
  options: PoolOptions & SolveOptions<T, R, P> = {},
): OperatorFunction<T, NoInfer<P>> {
  if (target instanceof Pool) {
    checkSolveOptions<T, R>(options as SolveOptions<T, R>);
    return (source$: Observable<T>) => target.solve<P>(source$, options);
  }
  // A spread alone would lose the options that are inherited, such as the methods of a class.
  return (scheduler: Observable<T>) =>
    workerPool<T, R, P>(Object.setPrototypeOf({ ...options, scheduler, worker: target }, asGiven(options)));
}
