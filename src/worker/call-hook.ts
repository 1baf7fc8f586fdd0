import type { SolverHooks } from '../base/contract/solver.js';
import { isPolluted } from '../base/interop/pollution.js';
import type { Serializer } from '../base/serialization/serializer.js';

/** Calls a hook as a method, if it was given. */
export const callHook = (
  hooks: SolverHooks,
  name: Exclude<keyof SolverHooks, 'serializer'>,
  ...data: unknown[]
): unknown =>
  isPolluted(hooks, name)
    ? undefined
    : (hooks[name] as ((...data: unknown[]) => unknown) | undefined)?.apply(hooks, data);

export const serializerOf = (hooks: SolverHooks): Serializer | undefined =>
  isPolluted(hooks, 'serializer') ? undefined : hooks.serializer;
