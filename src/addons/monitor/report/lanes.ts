import type { WorkerId } from '../../../base/types/task.js';

/** Number of exited workers to remember, because their last attempts are reported after the exit. */
const MAX_EXITED = 256;

/**
 * Gives each worker a lane: a row of the timeline. A replacement takes the lane that has become free, so there are about
 * as many lanes as workers at a time, however many workers are lost or recycled.
 */
export class Lanes {
  count = 0;
  private readonly lanes = new Map<WorkerId, number>();
  private readonly free: number[] = [];
  private readonly exited = new Set<WorkerId>();

  of(worker: WorkerId): number {
    const known = this.lanes.get(worker);
    if (known !== undefined) return known;
    const lane = this.free.sort((a, b) => a - b).shift() ?? this.count++;
    this.lanes.set(worker, lane);
    return lane;
  }

  /** The worker has ended. */
  leave(worker: WorkerId): void {
    const lane = this.lanes.get(worker);
    if (lane === undefined || this.exited.has(worker)) return;
    this.free.push(lane);
    this.exited.add(worker);
    if (this.exited.size <= MAX_EXITED) return;
    const [oldest] = this.exited as Set<WorkerId> & Iterable<WorkerId>;
    this.exited.delete(oldest as WorkerId);
    this.lanes.delete(oldest as WorkerId);
  }
}
