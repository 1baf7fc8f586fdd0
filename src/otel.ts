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
} from './base/types/pool-status.js';
export type { MemberState } from './base/types/quorum.js';
export type { ResultGenerator, ResultStream, Solve, SolverResult, TaskContext } from './base/types/solver.js';
