/**
 * Shows the progress of a pool in a terminal. Node only.
 *
 * @module rearguard/terminal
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
export type { ProgressScreen } from './progress-writer.js';
export {
  type Progress,
  type ProgressOptions,
  showProgress,
  type Watchable,
} from './show-progress.js';
