/** How tasks are passed to a worker, as set by `namedSolver`, `spreadArgs` and `withPayload`. */
export interface Adapters {
  readonly solver: string | undefined;
  readonly spread: boolean | undefined;
  readonly payload: ((task: unknown) => unknown) | undefined;
}

/** A worker or a pool with its adapters. `target` is checked when it is used, and is never adapted itself. */
export class AdaptedWorker {
  readonly target: unknown;
  readonly adapters: Adapters;

  constructor(worker: unknown, added: Partial<Adapters>) {
    const { target, adapters } = unwrapWorker(worker);
    this.target = target;
    this.adapters = { ...adapters, ...added };
  }
}

/** Separates a worker or a pool from its adapters, if it has any. */
export function unwrapWorker(worker: unknown): AdaptedWorker {
  if (worker instanceof AdaptedWorker) return worker;
  return { target: worker, adapters: { solver: undefined, spread: undefined, payload: undefined } };
}
