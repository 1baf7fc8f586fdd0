import type { Solved, SolverHooks, TaskContext } from './solver.js';

/** Solvers by their names. Each has its own types of task and result; see `Solve`. */
export type Solvers = {
  /** The solver with this name. */
  // biome-ignore lint/suspicious/noExplicitAny: with never or unknown, solvers could not state their own types
  readonly [name: string]: (task: any, context: TaskContext<any>) => unknown;
};

/**
 * Named solvers with their hooks, as `exposeSolvers` returns them.
 *
 * @typeParam S - the solvers by their names.
 */
export interface SolversModule<S> {
  readonly solvers: S;
  readonly hooks: SolverHooks;
}

/** The solvers of a worker file that exports what `exposeSolvers` returned; `never` for other files. */
export type SolversOf<M> = Extract<M[keyof M], SolversModule<unknown>>['solvers'];

/** Type of the tasks that the solver `F` takes. For a union of solvers, the tasks that all of them take. */
export type SolverTask<F> = [F] extends [(task: infer T, context: never) => unknown] ? T : never;

/** Type of the results that the solver `F` gives. */
export type SolverResult<F> = F extends (task: never, context: never) => Solved<infer R> ? R : never;

/**
 * The options `O` with the name of a solver.
 *
 * @typeParam N - the name.
 */
export type WithSolver<O, N> = Omit<O, 'solver' | 'worker'> & { readonly solver: N };

/** Like `OnlyWithFile`: reserves a signature for workers with the named solvers `S`. */
export type OnlyWithSolvers<S> = [S] extends [never] ? [solvers: never] : [];
