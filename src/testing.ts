/**
 * Workers without threads, for tests.
 *
 * @module rearguard/testing
 * @group Reference
 */

export { type InlineWorkerOptions, inlineWorker } from './addons/testing/inline-worker.js';
export type { LinkFault } from './base/types/link-fault.js';
export type { Solvers, SolversModule } from './base/types/named-solvers.js';
export type {
  ResultGenerator,
  ResultStream,
  Solve,
  SolverHooks,
  SolverModule,
  SolverResult,
  TaskContext,
} from './base/types/solver.js';
