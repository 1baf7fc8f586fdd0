/**
 * Metrics and spans for OpenTelemetry. Install its package first: `npm install @opentelemetry/api@1.9`.
 *
 * @module rearguard/otel
 * @group Reference
 */

export type {
  ResultGenerator,
  ResultStream,
  Solve,
  SolverResult,
  TaskContext,
} from '../../base/protocol/solver-types.js';
export type { Phase } from '../../pool-listener.js';
export type { MemberState, Percentiles, PoolStatus, SolverStatus, WorkerStatus } from '../pool-api.js';
export { type Instrumentable, type InstrumentOptions, instrument } from './instrument.js';
export { traced } from './traced.js';
