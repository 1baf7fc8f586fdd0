import type { SolverHooks, SolverResult, TaskContext } from './solver.js';

/** A map from names to solvers (task handlers). Each solver has its own task and result types; see `Solve`. */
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
  /**
   * Exists only as a type; see `WorkerSource`.
   *
   * @hidden
   */
  readonly '~types'?: { readonly solve: (task: NeedsName) => never; readonly solvers: Signatures<S> };
}

/** The task type of a worker that has only named solvers. The compiler quotes it when a task is submitted. */
export type NeedsName = 'choose a solver with pool.solver(name) or namedSolver(worker, name)';

/** Unwraps a threads.js `TransferDescriptor`. It is matched by shape, because its marker symbol is private. */
export type Transferred<V> = V extends { send: infer Sent; transferables: unknown }
  ? [keyof V & symbol] extends [never]
    ? V
    : Sent
  : V;

/** Solvers as the main thread sees them: without the context, and with their results unwrapped. */
export type Signatures<S> = S extends unknown
  ? {
      [N in keyof S]: S[N] extends (task: infer T, context: never) => SolverResult<infer R>
        ? (task: T) => Transferred<R>
        : never;
    }
  : never;

/**
 * The names of a worker's solvers, or `string` if the worker is untyped.
 *
 * @typeParam S - the named solvers; see `WorkerSource`.
 * @opaque
 */
export type SolverName<S> = unknown extends S
  ? string
  : keyof S extends ''
    ? 'the worker has no named solvers'
    : Exclude<keyof S & string, ''>;

// The compiler compares two pools with `any` for `N`. Resolving that case first keeps `Pool` covariant in `S`.

/**
 * The task type of a named solver, or `unknown` if the worker is untyped. For a union of names, it is the type that all
 * of these solvers accept.
 *
 * @typeParam S - the named solvers; see `WorkerSource`.
 * @typeParam N - the name.
 * @opaque
 */
export type TaskOf<S, N> = unknown extends N
  ? unknown
  : (N extends keyof S ? (task: OnlyArgument<S[N]>) => void : never) extends (task: infer T) => void
    ? T
    : never;

type OnlyArgument<F> = F extends (...args: infer A) => unknown
  ? A extends readonly [unknown, unknown, ...unknown[]]
    ? 'a function with several parameters needs spreadArgs(worker)'
    : A extends readonly []
      ? unknown
      : A[0]
  : never;

/**
 * The result type of a named solver, or `unknown` if the worker is untyped.
 *
 * @typeParam S - the named solvers; see `WorkerSource`.
 * @typeParam N - the name.
 * @opaque
 */
export type ResultOf<S, N> = unknown extends N
  ? unknown
  : N extends keyof S
    ? S[N] extends (...args: never) => infer R
      ? R
      : never
    : unknown;
