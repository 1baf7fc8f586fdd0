/**
 * Workers without threads and many machines without a server, for tests.
 *
 * @module rearguard/testing
 * @group Reference
 */

export { type InlineWorkerOptions, inlineBatchWorker, inlineWorker } from './addons/testing/inline-worker.js';
export { inlineNats } from './addons/testing/nats/inline-nats.js';
export type { InlineMessage, InlineNatsOptions } from './addons/testing/nats/inline-nats-options.js';
export type { BatchContext, BatchSolverModule, SolveBatch } from './base/contract/batch-solver.js';
export type { InlineClient, InlineNats } from './base/contract/broker.js';
export type { LinkFault } from './base/contract/link-fault.js';
export type { Solvers, SolversModule } from './base/contract/named-solvers.js';
export type { Several, Solve, Solved, SolverHooks, SolverModule, Steps, TaskContext } from './base/contract/solver.js';
