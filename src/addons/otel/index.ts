/**
 * Metrics and spans for OpenTelemetry. Install its package first: `npm install @opentelemetry/api`.
 *
 * @module rearguard/otel
 * @group Reference
 */

export type { Percentiles, PoolStatus, SolverStatus } from '../../monitoring/types.js';
export type { Phase } from '../../observer.js';
export type { ResultGenerator, ResultStream, Solve, SolverResult, TaskContext } from '../../protocol/solver-types.js';
export type { MemberState } from '../../quorum/quorum.js';
export type { WorkerStatus } from '../../workers/types.js';
export { type Instrumentable, type InstrumentOptions, instrument } from './instrument.js';
export { traced } from './traced.js';
