/**
 * Writes an HTML report or a trace of a run. Node only.
 *
 * @module rearguard/report
 * @group Reference
 */

export type { Percentiles, PoolStatus, SolverStatus } from '../../monitoring/types.js';
export type { Phase } from '../../observer.js';
export type { MemberState } from '../../quorum/quorum.js';
export type { WorkerStatus } from '../../workers/types.js';
export type { Reportable } from './attempts.js';
export { type ReportOptions, report } from './report.js';
export { trace } from './trace.js';
