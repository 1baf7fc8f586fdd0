import { IndexedPriorityQueue } from '../../../base/collections/indexed-priority-queue.js';
import type { WorkerLedger } from './worker-ledger.js';

/**
 * The feeds with one label. They share their workers by time, while lanes take turns. So tasks that find no worker are in
 * nobody's way. The plan state itself is the lane of the feeds without a label.
 */
export interface Lane {
  readonly label: string | undefined;
  /** Feeds with tasks to hand out, by charged time. Feeds that are held back are left out. */
  readonly feedRanking: IndexedPriorityQueue;
  /** All feeds with tasks to hand out, by charged time without the estimate for tasks in flight. */
  readonly accountRanking: IndexedPriorityQueue;
  /** Worker time charged to all new feeds together, in ms. */
  newFeedsChargedMs: number;
}

interface WithLanes extends Lane {
  readonly lanes: Map<string | undefined, Lane> | undefined;
}

/** Returns the lane of a label, which its first feed creates. Undefined if any worker will do. */
export function openLane({ lanes }: WithLanes, label: string | undefined): Lane | undefined {
  if (!lanes || label === undefined) return undefined;
  const lane = lanes.get(label) ?? {
    label,
    feedRanking: new IndexedPriorityQueue(),
    accountRanking: new IndexedPriorityQueue(),
    newFeedsChargedMs: 0,
  };
  lanes.set(label, lane);
  return lane;
}

/** Whether a feed has had a label that counts. Until then, all workers are alike. */
export const usesLabels = ({ lanes }: WithLanes): boolean => lanes !== undefined && lanes.size > 1;

export const allLanes = (state: WithLanes): Lane[] => [...(state.lanes?.values() ?? [state])];

export const serves = ({ labels }: Pick<WorkerLedger, 'labels'>, lane: Pick<Lane, 'label'> | undefined): boolean =>
  lane?.label === undefined || labels?.includes(lane.label) === true;

/** Returns the lane whose turn it is at a worker. The rankings must be up to date. */
export const nextLane = (state: WithLanes, worker: WorkerLedger): Lane =>
  allLanes(state).find((lane) => lane.feedRanking.size > 0 && serves(worker, lane)) ?? state;

/** Puts a lane that was served behind all others. */
export function endTurn({ lanes }: WithLanes, lane: Lane): void {
  if (lanes?.delete(lane.label)) lanes.set(lane.label, lane);
}
