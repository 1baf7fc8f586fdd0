import type { SolverHooks } from '../base/contract/solver.js';
import { isPolluted } from '../base/interop/pollution.js';

/** Calls a hook as a method, if it was given. */
export const callHook = (hooks: SolverHooks, name: keyof SolverHooks, ...data: unknown[]): unknown =>
  isPolluted(hooks, name)
    ? undefined
    : (hooks[name] as ((...data: unknown[]) => unknown) | undefined)?.apply(hooks, data);
