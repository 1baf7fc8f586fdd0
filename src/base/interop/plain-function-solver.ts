import { describeValue } from '../errors/describe-value.js';
import type { SolverHooks, SolverModule, TaskContext } from '../types/solver.js';

/**
 * Calls a function of a plain module or a threads.js worker. It may return anything that a solver (task handler) may.
 */
export type ForeignCall = (args: readonly unknown[], context: TaskContext) => unknown;

/** The functions of a worker file that was not written for this library. */
export interface ForeignModule {
  /** The solver without a name. */
  readonly main?: ForeignCall | undefined;
  readonly named: ReadonlyMap<string, ForeignCall>;
  readonly hooks?: SolverHooks | undefined;
  /** The file has called `expose` of threads.js. */
  readonly isThreadsJs?: true;
}

/** What the runtime of a worker passes as the context. */
interface Running extends TaskContext {
  readonly frame: { readonly solver?: string | undefined };
  readonly worker: { readonly spread?: boolean | undefined };
}

/** Combines the functions of a plain module or a threads.js worker into one solver. */
export function foreignSolver({ main, named, hooks = {}, isThreadsJs }: ForeignModule): SolverModule<unknown, unknown> {
  const calls = new Map(named);
  if (main) calls.set('', main);
  return {
    hooks,
    isForeign: true,
    isThreadsJs,
    solverNames: named.size > 0 ? [...calls.keys()] : undefined,
    solve(task, context) {
      const { frame, worker } = context as Running;
      const call = calls.get(frame.solver ?? '');
      // The pool has checked the name with its first worker, but the file may have changed since.
      if (!call) throw new TypeError(`this worker has no solver "${frame.solver ?? 'default'}"`);
      return call(worker.spread ? argumentsOf(task) : [task], context);
    },
  };
}

/** @throws TypeError: the task is not an array, as `spreadArgs` requires */
export function argumentsOf(task: unknown): readonly unknown[] {
  if (Array.isArray(task)) return task;
  throw new TypeError(`with spreadArgs, a task must be an array of arguments: got ${describeValue(task)}`);
}
