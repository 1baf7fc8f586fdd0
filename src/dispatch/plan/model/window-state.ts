import type { FeedId, LeaseId, WorkerId } from '../../../base/contract/task.js';
import { WaitingWindows } from '../../queue/windows/waiting-windows.js';

/** What the plan must know of the option `window`. */
export interface WindowRules {
  readonly size: number;
  readonly withinMs: number;
}

/** A window that a worker has and has not answered. */
export interface LeasedWindow {
  /** One for each task, without gaps. The worker knows the window by the first. */
  readonly leases: [LeaseId, ...LeaseId[]];
  /** It may have crashed a worker before. */
  readonly isSuspect: boolean;
}

/** The windows of a pool with a batch solver. */
export interface WindowState {
  readonly waiting: WaitingWindows;
  /** Workers without a window have no entry. */
  readonly leased: Map<WorkerId, readonly LeasedWindow[]>;
  /** Feeds that have tasks in waiting windows and cannot add more. */
  readonly stalled: Set<FeedId>;
}

export const newWindowState = ({ size, withinMs }: WindowRules): WindowState => ({
  waiting: new WaitingWindows(size, withinMs),
  leased: new Map(),
  stalled: new Set(),
});

export const windowsOf = ({ leased }: WindowState, worker: WorkerId): readonly LeasedWindow[] =>
  leased.get(worker) ?? [];

/** Returns how many slots of workers the windows could use, if at most `allowed` tasks may be handed out now. */
export function wantedSlots({ waiting, leased }: WindowState, ready: number, allowed: number): number {
  let slots = Math.min(waiting.all.size + Math.ceil(ready / waiting.size), Math.ceil(allowed / waiting.size));
  for (const { length } of leased.values()) slots += length;
  return slots;
}
