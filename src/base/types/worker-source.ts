import type { NotSpread, PlainResult, SolversModule } from './named-solvers.js';
import type { Solve, SolverModule } from './solver.js';
import type { SchedulerModule, ThreadInput } from './thread-scheduler.js';

// The parts of `WorkerSource` have no names: the declarations of a user's code must be able to spell each of them out.
/**
 * What solves the tasks. One of:
 * - the URL of a worker file: `new URL('./solve.worker.js', import.meta.url)`. The file calls `exposeSolver` or its kin, calls
 *   `expose` of threads.js, or is a plain module (in Node);
 * - a function without parameters that makes a worker, in the form that bundlers understand: `() => new Worker(new
 *   URL('./solve.worker.js', import.meta.url), { type: 'module' })`;
 * - for tests, a solver that runs on the current thread: what `exposeSolver`, `exposeSolvers` or `inlineWorker` returned,
 *   or a function with parameters. The first such function in a process causes a warning, because you may have expected
 *   it to run in a thread.
 *
 * `WorkerOf` takes the types from the worker file. Write them yourself for a file that has none: `const worker:
 * WorkerSource<string, number> = new URL(…)`.
 *
 * @typeParam T - task.
 * @typeParam R - result.
 * @typeParam S - the named solvers, such as `{ hash(file: string): string }`. If there is no other, `T` and `R` are `never`.
 */
export type WorkerSource<T, R, S = unknown> =
  | ((URL | (() => { postMessage(data: unknown): void }) | SolversModule<S>) & {
      /**
       * Exists only as a type. `R` is also a parameter, or TypeScript 7 infers from a factory that the worker is the result.
       *
       * @hidden
       */
      readonly '~types'?: (task: T, result: R) => [R, S];
    })
  | Solve<T, R>
  | SolverModule<T, R>;

/**
 * The type of a worker, taken from its file. Give it to the URL or the factory, and everything that uses the worker knows
 * the types of tasks and results: `const worker: WorkerOf<typeof import('./solve.worker.js')> = new
 * URL('./solve.worker.js', import.meta.url)`.
 *
 * | the file | `M` |
 * |---|---|
 * | exports what `exposeSolver`, `exposeSolvers` or `exposeScheduler` returned | `typeof import('./file.js')` |
 * | exports functions, or a promise of one | `typeof import('./file.js')` |
 * | calls `expose` of threads.js | the type of the function or the object that it exposes |
 *
 * The task of a plain function is its first parameter. With the option `spread`, it is the tuple of all parameters.
 *
 * @typeParam M - the type of the file, or of what it exposes.
 */
export type WorkerOf<M> = unknown extends M
  ? WorkerSource<unknown, unknown>
  : [Exported<M, SchedulerModule<unknown, never>>] extends [never]
    ? SolverOf<M>
    : Exported<M, SchedulerModule<unknown, never>> extends SchedulerModule<infer T, infer D>
      ? ThreadInput<T, D> &
          ([Exported<M, OwnSolver>] extends [never]
            ? { readonly '~types'?: 'it has a scheduler, but no solver' }
            : SolverOf<M>)
      : never;

type OwnSolver = SolverModule<never, unknown> | SolversModule<unknown>;
type Callable = (...args: never) => unknown;

/** Those exports of a file that are of a kind. In CommonJS, that may be the module itself. */
type Exported<M, Kind> = Extract<M | { [N in keyof M]: unknown extends M[N] ? never : M[N] }[keyof M], Kind>;

type SolverOf<M, Own = Exported<M, OwnSolver>> = [Own] extends [never]
  ? PlainWorker<Functions<Awaited<M>>>
  : [Own] extends [SolversModule<infer S>]
    ? WorkerSource<never, never, S>
    : [Own] extends [SolverModule<infer T, infer R>]
      ? WorkerSource<T, R>
      : never;

/** The default export of a module. One that was compiled to CommonJS has it twice. */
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

/** The first of these that is a function needs no name. It gets `''`, which no solver may be called. */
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

type PlainWorker<F> = [keyof F] extends [never]
  ? 'the worker file must export a function, or what exposeSolver returned'
  : WorkerSource<
      F extends { '': (...args: infer A) => unknown } ? NotSpread<A> : never,
      F extends { '': (...args: never) => infer R } ? PlainResult<R> : never,
      {
        [N in keyof F & string]: F[N] extends (...args: infer A) => infer R
          ? { args: A; result: PlainResult<R> }
          : never;
      }
    >;
