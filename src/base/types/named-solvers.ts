import type { ResultStream, SolverHooks, SolverResult, TaskContext } from './solver.js';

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
  /**
   * Exists only as a type; see `WorkerSource`.
   *
   * @hidden
   */
  readonly '~types'?: (task: never, result: never) => [never, S];
}

// In what follows, `S` has a function for each solver of ours, and `{ args, result }` for each plain function.

/** Stands for the task while `spread` is missing, so that the compiler says this text. */
type NeedsSpread = 'a function with several parameters needs the option spread: true';
/** Stands for the task while `solver` is missing. */
type NeedsSolver = 'the worker has named solvers: choose one with the option solver';

/** `Then` if no option is missing for the tasks `T`, else `Else`. `S` is asked first, because `T` may be generic. */
type IfUsable<S, T, Then, Else> = [keyof S] extends [never]
  ? Then
  : [T] extends [never]
    ? Then
    : unknown extends T
      ? Then
      : [T] extends [NeedsSpread | NeedsSolver]
        ? Else
        : Then;

/** The worker `W`, or the text that says which option is missing for its tasks `T`. */
export type Usable<W, S, T> = IfUsable<S, T, W, T>;

/** Refuses a worker that could solve nothing without the option `spread`. */
export type Openable<S, A> = [A] extends [true]
  ? unknown
  : [keyof S] extends [never]
    ? unknown
    : S[keyof S] extends { args: [unknown, unknown, ...unknown[]] }
      ? NeedsSpread
      : unknown;

/** The task of a plain function with the parameters `A`, without `spread`. */
export type NotSpread<A extends readonly unknown[]> = A extends readonly [unknown, unknown, ...unknown[]]
  ? NeedsSpread
  : A extends readonly []
    ? unknown
    : A[0];

/** The results of a plain function that returns `V`. The Observables of threads.js have only `subscribe`. */
export type PlainResult<V> = Moved<
  Awaited<V> extends infer Value
    ? Value extends ResultStream<infer R>
      ? R
      : Value extends { subscribe(observer: { next(value: infer R): void }): unknown }
        ? R
        : Value
    : never
>;

/** What arrives of a `TransferDescriptor` of threads.js. Its mark is a private symbol. */
type Moved<V> = V extends { send: infer Sent; transferables: unknown }
  ? [keyof V & symbol] extends [never]
    ? V
    : Sent
  : V;

/** The tasks that the solver `F` takes. For a union of solvers, the tasks that all of them take. */
export type SolverTask<F, A = false> = (
  F extends { args: infer Args extends readonly unknown[] }
    ? (task: [A] extends [true] ? Args : NotSpread<Args>) => void
    : F
) extends infer Solver
  ? [Solver] extends [(task: infer T, context: never) => unknown]
    ? T
    : never
  : never;

/** The results that the solver `F` gives. */
export type ResultOf<F> = F extends { args: unknown; result: infer R }
  ? R
  : F extends (task: never, context: never) => SolverResult<infer R>
    ? R
    : never;

/** The names that the option `solver` may have. */
export type SolverName<S> = Exclude<keyof S, ''>;

/** The tasks of the solver without a name. `A` is the option `spread`. */
export type DefaultTask<T, S, A> = [A] extends [true] ? (S extends { '': { args: infer Args } } ? Args : T) : T;

/**
 * The tasks of the solver that the option `solver` names with `N`. A wrong name is reported at that option, so it takes
 * any task. The index keeps `T` from being inferred here; `NoInfer` would do that too, but shows in messages.
 */
export type TaskFor<T, S, N, A = false> = [
  DefaultTask<T, S, A>,
  [N] extends [undefined]
    ? [T] extends [never]
      ? NeedsSolver
      : DefaultTask<T, S, A>
    : [N] extends [keyof S]
      ? SolverTask<S[N], A>
      : unknown,
][[SolverName<S>] extends [never] ? 0 : 1];

/** `TaskFor` where `Usable` reports a missing option, so that it is reported only once. */
export type Takes<T, S, N, A> = IfUsable<S, TaskFor<T, S, N, A>, TaskFor<T, S, N, A>, unknown>;

/** The results of the solver that the option `solver` names with `N`. */
export type ResultFor<R, S, N> = [SolverName<S>] extends [never] ? R : N extends keyof S ? ResultOf<S[N]> : R;

/** The named solvers as an open pool has them, once `spread` is known. */
export type OpenSolvers<S, A> = [SolverName<S>] extends [never]
  ? unknown
  : { [N in SolverName<S>]: (task: SolverTask<S[N], A>) => ResultOf<S[N]> };

/** Infers `N` from the option `solver`. Any name will do for a worker without types. */
export type Choice<S, N> = {
  readonly solver?: (unknown extends S ? string : N extends SolverName<S> ? N : NoInfer<SolverName<S>>) | undefined;
};

/**
 * Infers `K` as the names of the properties of an argument, and asks nothing of it. TypeScript checks a call once before
 * it looks into callbacks, so only the name can tell in time that there is a `payload`.
 */
export type Given<K extends PropertyKey> = [K] extends [PropertyKey] ? unknown : Record<K, unknown>;

/** Asks nothing of a value. It puts the name of an option into the message about a wrong one. */
// biome-ignore lint/suspicious/noEmptyInterface: an alias would not show in messages
export interface Option<_Name> {}

/** Gives each of the options `O` its name. */
export type Named<O> = {
  readonly [N in keyof O as unknown extends O[N] ? never : N]?: Option<N> | undefined;
};

/** The worker `W`. Without a scheduler nothing is inferred, so any worker will do and only that is reported. */
export type Beside<K, W> = [K] extends [never] ? W : 'scheduler' extends K ? W : unknown;

/** What a scheduler has to give: the tasks `T` of the solver, or with the option `payload` any `M`. */
export type Scheduled<M, T, K> = 'payload' extends K ? M : T;
