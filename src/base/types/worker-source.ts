import type { NeedsName, ResultOf, Signatures, TaskOf, Transferred } from './named-solvers.js';
import type { ResultStream, SolverModule } from './solver.js';
import type { SchedulerModule, SchedulerSource, WorkerFactory } from './thread-scheduler.js';

/**
 * Attaches the types of a worker to its URL or factory. It adds nothing at run time.
 *
 * @typeParam T - the task type.
 * @typeParam R - the result type.
 * @typeParam S - the named solvers; see `WorkerSource`.
 */
export interface WorkerTypes<T, R, S = unknown> {
  /** @hidden */
  readonly '~types'?: { readonly solve: (task: T) => R; readonly solvers: S };
}

/**
 * Specifies the worker that runs the tasks. It is one of the following:
 * - the URL of a worker file: `new URL('./solve.worker.js', import.meta.url)`. The file calls `exposeSolver` or
 *   `exposeSolvers`, calls `expose` of threads.js, or is a plain module (in Node);
 * - a function without parameters that creates a worker, in the form that bundlers understand:
 *   `() => new Worker(new URL('./solve.worker.js', import.meta.url), { type: 'module' })`;
 * - for tests, a solver that runs on the current thread: what `exposeSolver`, `exposeSolvers` or `inlineWorker` returned;
 * - what `namedSolver`, `spreadArgs`, `withPayload` or `remote` returned.
 *
 * `WorkerOf` takes the types from the worker file. Write them yourself for a file that has none: `const worker:
 * WorkerSource<string, number> = new URL(…)`.
 *
 * @typeParam T - the task type.
 * @typeParam R - the result type.
 * @typeParam S - the named solvers, such as `{ hash(file: string): string }`.
 */
export type WorkerSource<T, R, S = unknown> =
  ((URL | WorkerFactory | { readonly solvers: unknown }) & WorkerTypes<T, R, S>) | SolverModule<T, R>;

/**
 * Infers the type of a worker from its file. Annotate the URL or the factory with it, and the task and result types are
 * inferred wherever the worker is used:
 *
 * ```ts
 * import type solver from './hash.worker.js';
 *
 * const worker: WorkerOf<typeof solver> = new URL('./hash.worker.js', import.meta.url);
 * ```
 *
 * | the file | `M` |
 * |---|---|
 * | exports what `exposeSolver`, `exposeSolvers` or `exposeScheduler` returned | the type of that export, or `typeof import('./file.js')` |
 * | exports functions, or a promise of one | `typeof import('./file.js')` |
 * | calls `expose` of threads.js | the type of the function or the object that it exposes |
 *
 * The task of a plain function is its first parameter. With `spreadArgs`, it is the tuple of all parameters.
 *
 * @typeParam M - the type of the file, or of what it exposes.
 * @opaque
 */
export type WorkerOf<M> = unknown extends M
  ? WorkerSource<unknown, unknown>
  : [Exported<M, SchedulerModule<unknown, never>>] extends [never]
    ? SolverOf<M>
    : Exported<M, SchedulerModule<unknown, never>> extends SchedulerModule<infer T, infer D>
      ? SchedulerSource<T, D> &
          ([Exported<M, OwnSolver>] extends [never]
            ? { readonly '~types'?: 'it has a scheduler, but no solver' }
            : SolverOf<M>)
      : never;

type OwnSolver = SolverModule<never, unknown> | { readonly solvers: unknown; readonly hooks: unknown };
type Callable = (...args: never) => unknown;

/** The exports of a module that match `Kind`. In CommonJS, the module itself may match. */
type Exported<M, Kind> = Extract<M | { [N in keyof M]: unknown extends M[N] ? never : M[N] }[keyof M], Kind>;

type SolverOf<M, Own = Exported<M, OwnSolver>> = [Own] extends [never]
  ? PlainWorker<PlainSignatures<Functions<Awaited<M>>>>
  : [Own] extends [{ readonly solvers: infer S }]
    ? WorkerSource<NeedsName, never, Signatures<S>>
    : [Own] extends [SolverModule<infer T, infer R>]
      ? WorkerSource<T, Transferred<R>>
      : never;

/** The default export of a module. In a module compiled to CommonJS, it is nested under a second `default`. */
type Default<M> = M extends { readonly default: infer D } ? Awaited<D> : unknown;

/** The members of a module or of its default export that are functions, or promises of one. */
type Members<M> = M extends
  | readonly unknown[]
  | ReadonlyMap<unknown, unknown>
  | ReadonlySet<unknown>
  | string
  | number
  | boolean
  ? unknown
  : {
      [N in keyof M as unknown extends M[N]
        ? never
        : Awaited<M[N]> extends Callable
          ? Exclude<N & string, 'default' | 'then' | 'toJSON'>
          : never]: Awaited<M[N]>;
    };

/** The first function in the list becomes the default solver, under the reserved name `''`. */
type Unnamed<List> = List extends [infer First, ...infer Rest]
  ? First extends Callable
    ? { '': First }
    : Unnamed<Rest>
  : unknown;

/** The functions of a plain module by their names. */
type Functions<M> = Members<M> &
  Members<Default<M>> &
  Members<Default<Default<M>>> &
  Unnamed<[Default<Default<M>>, Default<M>, M]>;

/** The results of a plain function that returns `V`. The Observables of threads.js have only `subscribe`. */
type PlainResult<V> = Transferred<
  Awaited<V> extends infer Value
    ? Value extends ResultStream<infer R>
      ? R
      : Value extends { subscribe(observer: { next(value: infer R): void }): unknown }
        ? R
        : Value
    : never
>;

type PlainSignatures<F> = F extends unknown
  ? { [N in keyof F & string]: F[N] extends (...args: infer A) => infer R ? (...args: A) => PlainResult<R> : never }
  : never;

type PlainWorker<S> = [keyof S] extends [never]
  ? 'the worker file must export a function, or what exposeSolver returned'
  : S extends { '': (...args: infer A) => unknown }
    ? // A single function of one parameter is fully described by its task and result.
      WorkerSource<TaskOf<S, ''>, ResultOf<S, ''>, [keyof S, A] extends ['', [unknown]] ? unknown : S>
    : WorkerSource<NeedsName, never, S>;

/**
 * What `spreadArgs` returns: a `WorkerSource` in which the task of each function is the tuple of its parameters.
 *
 * @typeParam T - task of the original worker.
 * @typeParam R - the result type.
 * @typeParam S - the named solvers of the original worker.
 * @opaque
 */
export type SpreadWorker<T, R, S> = unknown extends S
  ? WorkerSource<unknown extends T ? readonly unknown[] : readonly [T], R>
  : WorkerSource<
      S extends { '': (...args: infer A) => unknown } ? Readonly<A> : T,
      R,
      keyof S extends ''
        ? unknown
        : { [N in keyof S]: S[N] extends (...args: infer A) => infer V ? (task: Readonly<A>) => V : never }
    >;
