/**
 * Shows the progress of a pool in a terminal. Node only.
 *
 * @module rearguard/terminal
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
export type { ProgressScreen } from './terminal/screen.js';
export { type Progress, type ProgressOptions, showProgress, type Watched } from './terminal/show-progress.js';
