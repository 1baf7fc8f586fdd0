import type { PoolStatus, WorkerStatus } from '../../src/base/contract/pool-status.js';
import { INITIAL_STATUS } from '../../src/pool/status/status-totals.js';

/** A host with two workers, as its controller sees it. The higher its id, the older is its oldest task. */
export const hostMember = (id: number, state: WorkerStatus['state'] = 'busy', name = `host-${id}`): WorkerStatus => ({
  id,
  name,
  state,
  tasks: 30,
  busyMs: 900,
  busyShare: 0.5,
  host: {
    labels: [`near ${name}`],
    slots: 2,
    held: 1,
    oldestMs: id * 1_500,
    workers: [
      { id: 1, state: 'busy', tasks: 20, busyMs: 600 },
      { id: 2, state: 'idle', tasks: 10, busyMs: 300 },
    ],
  },
});

/** A controller with two hosts, which has lost a third. */
export const WITH_HOSTS: PoolStatus = {
  ...INITIAL_STATUS,
  phase: 'running',
  pulled: 100,
  queued: 8,
  inFlight: 2,
  done: 90,
  retried: 3,
  workers: [hostMember(1), hostMember(2), hostMember(3, 'lost')],
};
