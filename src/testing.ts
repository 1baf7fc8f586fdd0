/**
 * Workers without threads and many machines without a server, for tests.
 *
 * @module rearguard/testing
 * @group Reference
 */

export type { BatchContext, BatchSolverModule, SolveBatch } from './contract/batch-solver.js';
export type { LinkFault } from './contract/link-fault.js';
export type { Solvers, SolversModule } from './contract/named-solvers.js';
export type { Several, Solve, Solved, SolverHooks, SolverModule, Steps, TaskContext } from './contract/solver.js';
export { type InlineWorkerOptions, inlineBatchWorker, inlineWorker } from './testing/inline-worker.js';
export { type InlineClient, type InlineNats, inlineNats } from './testing/nats/inline-nats.js';
export type { InlineMessage, InlineNatsOptions } from './testing/nats/inline-nats-options.js';
