/**
 * Shows the progress of a pool in a terminal. Node only.
 *
 * @module rearguard/terminal
 * @group Reference
 */

export type { ProgressScreen } from './addons/monitor/terminal/screen.js';
export {
  type Progress,
  type ProgressOptions,
  showProgress,
  type Watchable,
} from './addons/monitor/terminal/show-progress.js';
export type {
  Percentiles,
  Phase,
  PoolStatus,
  SolverStatus,
  WorkerStatus,
} from './base/types/pool-status.js';
export type { MemberState } from './base/types/quorum.js';
