/**
 * Writes an HTML report or a trace of a run. Node only.
 *
 * @module rearguard/report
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
export type { Reportable } from './attempts.js';
export { type ReportOptions, report } from './report.js';
export { trace } from './trace.js';
