/**
 * Metrics and spans for OpenTelemetry. Install its package first: `npm install @opentelemetry/api`.
 *
 * @module rearguard/otel
 * @group Reference
 */

export type { BatchContext, SolveBatch } from './contract/batch-solver.js';
export type {
  HostDetails,
  Percentiles,
  Phase,
  PoolStatus,
  SolverStatus,
  WorkerStatus,
} from './contract/pool-status.js';
export type { MemberState } from './contract/quorum.js';
export type { Several, Solve, Solved, Steps, TaskContext } from './contract/solver.js';
export { type Instrumentable, type InstrumentOptions, instrument } from './otel/instrument.js';
export { traced, tracedBatch } from './otel/traced.js';
