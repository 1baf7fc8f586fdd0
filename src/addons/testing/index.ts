/**
 * Workers without threads, for tests.
 *
 * @module rearguard/testing
 * @group Reference
 */

export type {
  ResultGenerator,
  ResultStream,
  Solve,
  SolverHooks,
  SolverModule,
  SolverResult,
  Solvers,
  SolversModule,
  TaskContext,
} from '../../base/protocol/solver-types.js';
export type { LinkFault } from '../../options/types.js';
export { type InlineWorkerOptions, inlineWorker } from './inline-worker.js';
