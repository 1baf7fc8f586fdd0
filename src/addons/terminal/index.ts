/**
 * Shows the progress of a pool in a terminal. Node only.
 *
 * @module rearguard/terminal
 * @group Reference
 */

export type { Phase } from '../../pool-listener.js';
export type { MemberState, Percentiles, PoolStatus, SolverStatus, WorkerStatus } from '../pool-api.js';
export type { ProgressScreen } from './progress-writer.js';
export {
  type Progress,
  type ProgressOptions,
  showProgress,
  type Watchable,
} from './show-progress.js';
