/**
 * Metrics and spans for OpenTelemetry. Install its package first: `npm install @opentelemetry/api`.
 *
 * @module rearguard/otel
 * @group Reference
 */

export type {
  Percentiles,
  Phase,
  PoolStatus,
  SolverStatus,
  WorkerStatus,
} from '../../monitoring/types.js';
export type { MemberState } from '../../quorum/quorum.js';
export type { ResultGenerator, ResultStream, Solve, SolverResult, TaskContext } from '../../solver/types.js';
export { type Instrumentable, type InstrumentOptions, instrument } from './instrument.js';
export { traced } from './traced.js';
