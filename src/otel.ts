/**
 * Metrics and spans for OpenTelemetry. Install its package first: `npm install @opentelemetry/api`.
 *
 * @module rearguard/otel
 * @group Reference
 */

export { type Instrumentable, type InstrumentOptions, instrument } from './addons/monitor/otel/instrument.js';
export { traced } from './addons/monitor/otel/traced.js';
export type {
  Percentiles,
  Phase,
  PoolStatus,
  SolverStatus,
  WorkerStatus,
} from './base/contract/pool-status.js';
export type { MemberState } from './base/contract/quorum.js';
export type { Several, Solve, Solved, Steps, TaskContext } from './base/contract/solver.js';
