import type { Observable } from 'rxjs';
import type { WorkerStatus } from '../base/contract/pool-status.js';
import type { MemberState, Quorum } from '../base/contract/quorum.js';
import type { StreamId, WorkerId } from '../base/contract/task.js';
import { type MemberHandle, newMembership } from './quorum-members.js';

interface Entry {
  readonly member: MemberHandle;
  state: MemberState;
  tasks: number;
  busyMs: number;
}

/** The members of one pool: their latest states, and what each worker has done. */
export class PoolMembership {
  readonly quorum$: Observable<Quorum>;
  private readonly membership = newMembership();
  private readonly workers = new Map<WorkerId, Entry>();

  constructor() {
    this.quorum$ = this.membership.quorum$;
  }

  /**
   * Adds a scheduler. It is busy until it reports that it has finished; a scheduler in its own thread reports other
   * states as well.
   */
  addScheduler(id: StreamId, state: MemberState = 'busy'): MemberHandle {
    return this.membership.join(`scheduler-${id}`, 'scheduler', state);
  }

  workerJoined(id: WorkerId): void {
    this.workers.set(id, {
      member: this.membership.join(`worker-${id}`, 'worker', 'starting'),
      state: 'starting',
      tasks: 0,
      busyMs: 0,
    });
  }

  workerIs(id: WorkerId, state: MemberState): void {
    const entry = this.workers.get(id);
    if (!entry) return;
    entry.state = state;
    entry.member.report(state);
  }

  workerAnswered(id: WorkerId, tasks: number, ranMs: number): void {
    const entry = this.workers.get(id);
    if (!entry) return;
    entry.tasks += tasks;
    entry.busyMs += ranMs;
  }

  /** Removes a worker whose slot another worker takes, or that is not needed. */
  removeWorker(id: WorkerId): void {
    this.workers.get(id)?.member.leave();
    this.workers.delete(id);
  }

  /** Number of workers that have not stopped. */
  get size(): number {
    let size = 0;
    for (const { state } of this.workers.values()) if (state !== 'stopped' && state !== 'lost') size++;
    return size;
  }

  workerStatus(): Omit<WorkerStatus, 'busyShare'>[] {
    return [...this.workers].map(([id, { state, tasks, busyMs }]) => ({ id, state, tasks, busyMs }));
  }
}
