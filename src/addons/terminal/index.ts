/**
 * Shows the progress of a pool in a terminal. Node only.
 *
 * @module rearguard/terminal
 * @group Reference
 */

export type { Percentiles, PoolStatus, SolverStatus } from '../../monitoring/types.js';
export type { Phase } from '../../observer.js';
export type { MemberState } from '../../quorum/quorum.js';
export type { WorkerStatus } from '../../workers/types.js';
export type { ProgressScreen } from './progress-writer.js';
export {
  type Progress,
  type ProgressOptions,
  showProgress,
  type Watchable,
} from './show-progress.js';
