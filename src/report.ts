/**
 * Reports on a run, to people and to tools: a board with metrics while it lasts, and a page and a trace after its end. Node only.
 *
 * @module rearguard/report
 * @group Reference
 */

export { type Board, type BoardOptions, serveBoard } from './addons/monitor/board/serve-board.js';
export type { Reportable } from './addons/monitor/report/observed-pool.js';
export { type ReportOptions, report } from './addons/monitor/report/report.js';
export { trace } from './addons/monitor/report/trace.js';
export type {
  HostDetails,
  HostPhase,
  HostStatus,
  Percentiles,
  Phase,
  PoolStatus,
  SolverStatus,
  WorkerStatus,
} from './base/contract/pool-status.js';
export type { MemberState } from './base/contract/quorum.js';
