import type { HostStatus, PoolStatus } from '../../../base/contract/pool-status.js';
import { isPresent } from '../terminal/progress-lines.js';

/** The status of a controller, of a pool on one machine, or of a host. */
export type AnyStatus = PoolStatus | HostStatus;

export const isOfHost = (status: AnyStatus): status is HostStatus => 'host' in status;

/** Tasks without an outcome. Those that the scheduler still has are included if `total` tells of them. */
export function lagOf({ phase, total = 0, pulled, enqueued, done, failed, cancelled }: PoolStatus): number {
  // A controller that waits for the lead has pulled nothing: its `total` is the work of another.
  if (pulled === 0 || phase === 'stopped' || phase === 'failed') return 0;
  return Math.max(total, pulled + enqueued) - done - failed - cancelled;
}

/** For how long the oldest task has been on its host. */
export const oldestMsOf = ({ workers }: PoolStatus): number =>
  workers.filter(isPresent).reduce((most, { host }) => Math.max(most, host?.oldestMs ?? 0), 0);
