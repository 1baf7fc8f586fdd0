import type { DefaultTask, OpenSolvers } from '../../../base/contract/named-solvers.js';
import type { WorkerOf } from '../../../base/contract/worker-input.js';

/**
 * The `name` of hosts with the types of their worker. Write them yourself for a worker file that has none: `const name:
 * Hosts<string, number> = 'words'`. The type parameters are those of `Pool`.
 */
export type Hosts<T, R, S = unknown> = string & {
  /**
   * Exists only as a type; see `WorkerInput`.
   *
   * @hidden
   */
  readonly '~types'?: (task: T, result: R) => [R, S];
};

/**
 * `WorkerOf` for many machines. A controller has no worker, so the `name` of its hosts carries the types: `const name:
 * HostsOf<typeof import('./solve.worker.js')> = 'squares'`.
 *
 * @typeParam M - as in `WorkerOf`.
 * @typeParam A - the option `spread` of the hosts.
 */
export type HostsOf<M, A extends boolean = false> =
  Extract<WorkerOf<M>, URL> extends { readonly '~types'?: (task: infer T, result: never) => [infer R, infer S] }
    ? WorkerOf<M> extends string
      ? WorkerOf<M>
      : Hosts<DefaultTask<T, S, A>, R, OpenSolvers<S, A>>
    : never;
