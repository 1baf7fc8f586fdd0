/**
 * Workers without threads, for tests.
 *
 * @module rearguard/testing
 * @group Reference
 */

export { type InlineWorkerOptions, inlineWorker } from './addons/testing/inline-worker.js';
export type { LinkFault } from './base/contract/link-fault.js';
export type { Solvers, SolversModule } from './base/contract/named-solvers.js';
export type { Several, Solve, Solved, SolverHooks, SolverModule, Steps, TaskContext } from './base/contract/solver.js';
