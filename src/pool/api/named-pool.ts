import type { SolverResult, SolverTask, WithSolver } from '../../base/contract/named-solvers.js';
import type { Outcome } from '../../base/contract/outcome.js';
import type { PayloadOptions, SolveOptions, TaskOptions } from '../../base/contract/pool-options.js';
import type { Scheduler } from '../../base/contract/scheduler.js';
import type { PausableObservable } from '../streams/pausable-observable.js';
import type { Pool } from './pool.js';

/**
 * The type of a `Pool` whose worker file calls `exposeSolvers`. Each call and each stream names its solver, and has the
 * types of that solver.
 *
 * @typeParam S - the solvers by their names.
 */
export interface NamedPool<S>
  extends Omit<Pool<never, never>, 'run' | 'solve' | 'outcomes' | 'iterate' | 'map' | 'transform'> {
  /**
   * One method for each solver: `pool.call.hash(task, options)` is `pool.run(task, { ...options, solver: 'hash' })`,
   * with the same backpressure, cancellation and errors.
   *
   * The calls of each solver wait in a queue of their own. Solvers with waiting calls get equal shares of the workers'
   * time. `maxQueue` counts all calls together.
   *
   * @example
   * {@includeCode ../../../docs/snippets/guides/named-solvers.ts}
   */
  readonly call: {
    readonly [N in keyof S]: (
      task: SolverTask<S[N]>,
      options?: Omit<TaskOptions<SolverTask<S[N]>>, 'solver'>,
    ) => Promise<SolverResult<S[N]>>;
  };
  /** Like `Pool.run`, with the solver `options.solver`. */
  run<N extends keyof S>(
    task: SolverTask<S[N]>,
    options: WithSolver<TaskOptions<SolverTask<S[N]>>, N>,
  ): Promise<SolverResult<S[N]>>;
  /** Like `Pool.solve`, with the solver `options.solver`. */
  solve<N extends keyof S, P = SolverResult<S[N]>>(
    scheduler: Scheduler<SolverTask<S[N]>>,
    options: NamedSolveOptions<S, N, P>,
  ): PausableObservable<NoInfer<P>>;
  /** As above, with `payload`: the tasks are of type `M`, and the solver gets a part of each. */
  solve<N extends keyof S, M, P = SolverResult<S[N]>>(
    scheduler: Scheduler<M>,
    options: WithSolver<PayloadOptions<M, SolverTask<S[N]>, SolverResult<S[N]>, P>, N>,
  ): PausableObservable<NoInfer<P>>;
  /** Like `Pool.outcomes`, with the solver `options.solver`. */
  outcomes<N extends keyof S>(
    scheduler: Scheduler<SolverTask<S[N]>>,
    options: NamedSolveOptions<S, N>,
  ): PausableObservable<Outcome<SolverTask<S[N]>, SolverResult<S[N]>>>;
  /** As above, with `payload`: the tasks are of type `M`, and the solver gets a part of each. */
  outcomes<N extends keyof S, M>(
    scheduler: Scheduler<M>,
    options: WithSolver<PayloadOptions<M, SolverTask<S[N]>, SolverResult<S[N]>>, N>,
  ): PausableObservable<Outcome<M, SolverResult<S[N]>>>;
  /** Like `Pool.iterate`, with the solver `options.solver`. */
  iterate<N extends keyof S, P = SolverResult<S[N]>>(
    scheduler: Scheduler<SolverTask<S[N]>>,
    options: NamedSolveOptions<S, N, P>,
  ): AsyncIterableIterator<NoInfer<P>>;
  /** As above, with `payload`: the tasks are of type `M`, and the solver gets a part of each. */
  iterate<N extends keyof S, M, P = SolverResult<S[N]>>(
    scheduler: Scheduler<M>,
    options: WithSolver<PayloadOptions<M, SolverTask<S[N]>, SolverResult<S[N]>, P>, N>,
  ): AsyncIterableIterator<NoInfer<P>>;
  /** Like `Pool.map`, with the solver `options.solver`. */
  map<N extends keyof S, P = SolverResult<S[N]>>(
    scheduler: Scheduler<SolverTask<S[N]>>,
    options: NamedSolveOptions<S, N, P>,
  ): Promise<NoInfer<P>[]>;
  /** As above, with `payload`: the tasks are of type `M`, and the solver gets a part of each. */
  map<N extends keyof S, M, P = SolverResult<S[N]>>(
    scheduler: Scheduler<M>,
    options: WithSolver<PayloadOptions<M, SolverTask<S[N]>, SolverResult<S[N]>, P>, N>,
  ): Promise<NoInfer<P>[]>;
  /** Like `Pool.transform`, with the solver `options.solver`. */
  transform<N extends keyof S, P = SolverResult<S[N]>>(
    options: NamedSolveOptions<S, N, P>,
  ): TransformStream<SolverTask<S[N]>, NoInfer<P>>;
  /** As above, with `payload`: the tasks are of type `M`, and the solver gets a part of each. */
  transform<N extends keyof S, M, P = SolverResult<S[N]>>(
    options: WithSolver<PayloadOptions<M, SolverTask<S[N]>, SolverResult<S[N]>, P>, N>,
  ): TransformStream<M, NoInfer<P>>;
}

/**
 * The options of a stream of tasks for a named solver.
 *
 * @typeParam S - the solvers by their names.
 * @typeParam N - the name of the solver.
 * @typeParam P - what is emitted: what `processResult` returns, or the result of the solver without it.
 */
export type NamedSolveOptions<S, N extends keyof S, P = SolverResult<S[N]>> = WithSolver<
  SolveOptions<SolverTask<S[N]>, SolverResult<S[N]>, P>,
  N
>;
