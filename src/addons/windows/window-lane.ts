import type { FeedId } from '../../base/contract/task.js';
import type { AssignControl, FeedView } from '../../pool/extension.js';
import { WaitingWindows, type Window } from './waiting-windows.js';
import type { WindowQueue } from './window-queue.js';

/** Number of full windows that may pile up while the queues are searched for more tasks of an overdue one. */
const MAX_FULL = 16;

/** In a pool with windows, every feed has such a queue, around all others. */
export const queueOf = ({ queue }: FeedView): WindowQueue => queue as WindowQueue;

/** Fills the windows of the feeds that have one label, or none. */
export class WindowLane {
  readonly label: string | undefined;
  readonly waiting: WaitingWindows;
  /** Feeds that have tasks in waiting windows and cannot add more. */
  readonly stalled: Set<FeedId> = new Set();

  constructor(label: string | undefined, size: number, withinMs: number) {
    this.label = label;
    this.waiting = new WaitingWindows(size, withinMs);
  }

  /**
   * Fills windows from the queues. Call it only while a worker is free: until then, tasks stay where priorities and the
   * fair shares of feeds apply.
   */
  fill(plan: AssignControl): void {
    while (this.wantsTasks(plan.state.now)) {
      const feed = plan.nextFeed((each) => this.canStage(plan, each), this.label);
      if (!feed) return;
      queueOf(feed).take(this.waiting.size, this.usableRoom(plan, feed));
    }
  }

  /** Returns the window that should go next, if any. */
  next(plan: AssignControl): Window | undefined {
    const { now, feeds } = plan.state;
    const { oldest } = this.waiting;
    const [full] = this.waiting.full;
    if (!full && isAskingSource(plan)) return undefined;
    // Overdue windows and the last ones of a feed go before full ones, or a rare group would starve.
    if (oldest && oldest.dueAt <= now) return oldest;
    for (const id of this.stalled) {
      const feed = feeds.get(id) as FeedView;
      if (!full || !feed.sourceOpen) return queueOf(feed).staged.values().next().value;
    }
    return full;
  }

  canStage(plan: AssignControl, feed: FeedView): boolean {
    return feed.queue.ready > 0 && feed.queue.peek(this.usableRoom(plan, feed)) !== undefined;
  }

  /** Notes whether a feed is stalled. Its rank must be up to date. */
  review(feed: FeedView): void {
    if (queueOf(feed).staged.size > 0 && !feed.isRanked && isSpent(feed)) this.stalled.add(feed.id);
    else this.stalled.delete(feed.id);
  }

  /**
   * Returns the room for results that new tasks may take. A slow consumer makes room one result at a time. If each place
   * were taken at once, every window would hold one task: the silly window syndrome of TCP (RFC 813).
   */
  private usableRoom(plan: AssignControl, feed: FeedView): number {
    const { ready, staged } = queueOf(feed);
    const room = plan.resultRoom(feed);
    return room + staged.size >= Math.min(this.waiting.size, ready + staged.size, feed.resultCapacity / 2) ? room : 0;
  }

  private wantsTasks(now: number): boolean {
    const { full, oldest } = this.waiting;
    return !oldest || full.size === 0 || (full.size < MAX_FULL && oldest.dueAt <= now && !full.has(oldest));
  }
}

/** Whether the feed has no more tasks for now: they lack room, or its scheduler has ended or is held back. */
const isSpent = ({ queue, sourceOpen, maxUnsettled, credits }: FeedView): boolean =>
  queue.ready > 0 || !sourceOpen || (maxUnsettled > 0 && credits === 0);

/** Whether tasks may be about to arrive. Another plan follows at once, when the source was asked. */
function isAskingSource(plan: AssignControl): boolean {
  const { feeds } = plan.state.changed;
  for (const feed of feeds) if (plan.demand(feed) > 0) return true;
  return false;
}
