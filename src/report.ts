/**
 * Writes an HTML report or a trace of a run. Node only.
 *
 * @module rearguard/report
 * @group Reference
 */

export type { Reportable } from './addons/monitor/report/observed-pool.js';
export { type ReportOptions, report } from './addons/monitor/report/report.js';
export { trace } from './addons/monitor/report/trace.js';
export type {
  Percentiles,
  Phase,
  PoolStatus,
  SolverStatus,
  WorkerStatus,
} from './base/types/pool-status.js';
export type { MemberState } from './base/types/quorum.js';
