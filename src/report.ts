/**
 * Reports on a run after its end: a page for people, and a trace for tools. Node only.
 *
 * @module rearguard/report
 * @group Reference
 */

export type {
  HostDetails,
  Percentiles,
  Phase,
  PoolStatus,
  SolverStatus,
  WorkerStatus,
} from './contract/pool-status.js';
export type { MemberState } from './contract/quorum.js';
export type { Reportable } from './report/observed-pool.js';
export { report } from './report/report.js';
export { trace } from './report/trace.js';
