import type { BatchSolverModule } from './batch-solver.js';
import type { SolversModule, SolversOf } from './named-solvers.js';
import type { Solve, SolverModule } from './solver.js';

/** The module type of a worker file. One of its exports must be what `exposeSolver` returned. */
export type WorkerModule = { readonly [name: string]: unknown };

/** The solvers among the exports of a worker file. */
export type SolverOf<M> = Extract<M[keyof M], SolverModule<never, unknown> | { readonly solveBatch: unknown }>;

/** Type of the tasks that a worker file solves. */
export type TaskOf<M> = [SolverOf<M>] extends [never]
  ? never
  : SolverOf<M> extends SolverModule<infer T, unknown>
    ? T
    : SolverOf<M> extends BatchSolverModule<infer T, infer _R>
      ? T
      : never;

/** Type of the results that a worker file gives. */
export type ResultOf<M> = [SolverOf<M>] extends [never]
  ? never
  : SolverOf<M> extends SolverModule<never, infer R>
    ? R
    : SolverOf<M> extends BatchSolverModule<infer _T, infer R>
      ? R
      : never;

/**
 * Type of `worker` if the worker file exports no solver. No value has this type: export what `exposeSolver` returned.
 */
export interface NoSolver {
  readonly 'an export that is what exposeSolver returned': never;
}

/**
 * Type of a worker that is started from a worker file. Give it to the URL, and everything that uses the URL knows the
 * types of task and result: `const worker: WorkerOf<typeof import('./solve.worker.js')> = new URL('./solve.worker.js',
 * import.meta.url)`.
 *
 * @typeParam M - `typeof import('./solve.worker.js')`.
 */
export type WorkerOf<M> = [SolverOf<M>] extends [never]
  ? [SolversOf<M>] extends [never]
    ? NoSolver
    : NamedWorker<SolversOf<M>>
  : WorkerInput<TaskOf<M>, ResultOf<M>>;

/**
 * Type of a parameter that you never pass. It reserves a signature for calls with the types of a worker file. TypeScript
 * compares all other calls with the other signature alone, and so reports a wrong option at that option.
 */
export type OnlyWithFile<M, P = never> = [M] extends [never]
  ? [file: never]
  : [SolverOf<M>, P] extends [never, infer Q]
    ? [Q, SolversOf<M>] extends [never, never]
      ? []
      : [file: never]
    : [];

/** The part that a `Worker` of `node:worker_threads` and one of the browser have in common. */
export interface WorkerLike {
  /** Sends a message. */
  postMessage(data: unknown): void;
}

declare const solves: unique symbol;

/** Carries the types of task and result on the URL or the factory of a worker. */
export interface SolvesAs<T, R> {
  /**
   * Exists only as a type, never at run time. `R` is also a parameter, because TypeScript 7 otherwise infers from a
   * factory that the worker itself is the result.
   */
  readonly [solves]?: (task: T, result: R) => R;
}

/**
 * What solves the tasks. One of:
 * - the URL of a worker file that calls `exposeSolver`: `new URL('./solve.worker.js', import.meta.url)`;
 * - a function without parameters that makes a worker, in the form that bundlers understand: `() => new Worker(new
 *   URL('./solve.worker.js', import.meta.url), { type: 'module' })`;
 * - for tests, a solver that runs on the current thread: what `exposeSolver` or `inlineWorker` returned, or a function
 *   with parameters. The first such function in a process causes a warning, because you may have expected it to run in
 *   a thread.
 */
export type WorkerInput<T, R> =
  | (URL & SolvesAs<T, R>)
  | ((() => WorkerLike) & SolvesAs<T, R>)
  | Solve<T, R>
  | BatchSolverModule<T, R>
  | SolverModule<T, R>;

/** Carries the types of named solvers on the URL or the factory of a worker. */
export interface HasSolvers<S> {
  /** Exists only as a type, never at run time. */
  readonly [solves]?: SolversModule<S>;
}

/**
 * Like `WorkerInput`, for named solvers: the URL of a file that calls `exposeSolvers`, a function without parameters
 * that makes such a worker, or, for tests, what `exposeSolvers` or `inlineWorker` returned.
 *
 * @typeParam S - the solvers by their names.
 */
export type NamedWorker<S> = ((URL | CallableFunction) & HasSolvers<S>) | SolversModule<S>;

/** The named solvers whose types the worker `W` carries; `never` if it carries none. */
export type SolversOfWorker<W> = W extends NamedWorker<infer S> ? (unknown extends S ? never : S) : never;
