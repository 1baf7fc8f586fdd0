import type { SchedulerLike } from 'rxjs';
import { debugging } from '#platform';
import type { LeaseId, WorkerId } from '../../../base/contract/task.js';
import { fairClock, wallClock } from '../../../platform/clocks.js';
import {
  ABANDONED,
  type Abandonment,
  type Crew,
  DeadlineTimer,
  scanTimeouts,
  type TimedTask,
  type TimedWorker,
} from '../../../pool/extension.js';
import { type HostWorker, openPositions, timeoutAt } from './host-model.js';

export interface TimeLimitsConfig {
  readonly clock: SchedulerLike;
  readonly crew: Crew;
  readonly workers: ReadonlyMap<WorkerId, HostWorker>;
  readonly grace: number;
  hasWindows(): boolean;
  expired(worker: HostWorker, lease: LeaseId, ranMs: number): void;
}

/**
 * Returns the timer that keeps the time limits of a host, by the rules of a pool on one machine. Only the host sees when
 * a task begins, and it must end a stuck worker even if the controller is gone.
 */
export function timeLimits({ clock, crew, workers, grace, hasWindows, expired }: TimeLimitsConfig): DeadlineTimer {
  const fair = clock === wallClock ? fairClock : undefined;
  let suspected = new Set<WorkerId>();
  return new DeadlineTimer(fair ?? clock, () => {
    const now = clock.now();
    const busy = [...workers.values()].filter(({ isTerminating }) => !isTerminating);
    const scan = scanTimeouts(
      busy.map((worker) => timed(worker, hasWindows())),
      grace,
      (id) => crew.running(id),
      now,
      (since) => fair?.stoodStill(since, now) ?? 0,
      () => fair && debugging?.suspends('timeout'),
    );
    for (const { worker, lease, ranMs } of scan.expired) expired(workers.get(worker) as HostWorker, lease, ranMs);
    const before = suspected;
    // Each gets a second look: its answer may be waiting for this thread.
    suspected = new Set(scan.unresponsive.map(({ worker }) => worker).filter((id) => !before.has(id)));
    for (const { worker: id, what } of scan.unresponsive) {
      if (suspected.has(id)) continue;
      Object.assign(workers.get(id) as HostWorker, { isRetiring: true, isTerminating: true });
      crew.terminateWorker(id, what);
    }
    return suspected.size > 0 ? now : scan.nextAt;
  });
}

/** Describes a worker as the scan expects it. A window is known by its first lease. */
function timed({ id, batches, lastAnswerAt }: HostWorker, hasWindows: boolean): TimedWorker {
  const firstOpenLease = batches[0]?.first ?? 0;
  const openLeases: (TimedTask | typeof ABANDONED)[] = [];
  const abandoned = new Map<LeaseId, Abandonment>();
  for (const batch of batches) {
    for (const position of hasWindows ? [0] : openPositions(batch)) {
      const task = { timeout: timeoutAt(batch, position), leasedAt: batch.startedAt };
      const lease = batch.first + position;
      const abandonment = batch.aborted?.get(position);
      if (abandonment) abandoned.set(lease, abandonment);
      openLeases[lease - firstOpenLease] = abandonment ? ABANDONED : task;
    }
  }
  return { id, openLeases, firstOpenLease, abandoned, lastAnswerAt };
}
