import type { StreamId } from '../../base/contract/task.js';
import type { EarlyEnd } from '../../quorum/early-end.js';
import { RUN_FEED } from '../calls.js';
import type { FeedHandle, FeedRequest } from '../pool-types.js';
import { FeedLifecycle, type FeedPool } from './feed-lifecycle.js';

export interface FeedsConfig extends FeedPool {
  /** Called when a stream was added or has ended. */
  changed(): void;
}

/** The open streams of tasks of a pool. The scheduler of each is a member of the quorum. */
export class Feeds {
  private readonly open = new Map<number, FeedLifecycle>();
  private readonly totals = new Map<StreamId, number>();
  private nextId: StreamId = RUN_FEED + 1;
  private droppedBefore = 0;
  private readonly config: FeedsConfig;

  constructor(config: FeedsConfig) {
    this.config = config;
  }

  get size(): number {
    return this.open.size;
  }

  /** Number of values that push schedulers have dropped so far. */
  get dropped(): number {
    let { droppedBefore } = this;
    for (const { dropped } of this.open.values()) droppedBefore += dropped;
    return droppedBefore;
  }

  /** Number of results that wait because their Observable is paused. */
  get unconsumed(): number {
    return [...this.open.values()].reduce((sum, { request }) => sum + (request.outlet?.waiting?.size ?? 0), 0);
  }

  /** What the streams wait for, apart from their tasks. */
  get awaited(): string[] {
    return [...this.open.values()].flatMap(({ awaited }) => awaited ?? []);
  }

  /** Number of tasks that was announced for a stream by its `total` option. */
  total(id: StreamId): number | undefined {
    return this.totals.get(id);
  }

  /** Returns an id that no other feed has. */
  newId(): StreamId {
    return this.nextId++;
  }

  add(request: FeedRequest, opened: (handle: FeedHandle) => void): FeedHandle {
    const id = this.newId();
    if (request.total !== undefined) this.totals.set(id, request.total);
    const feed = new FeedLifecycle(id, request, this.config, this.ended);
    feed.open();
    if (!feed.hasEnded) {
      this.open.set(id, feed);
      opened(feed);
    }
    this.config.changed();
    return feed;
  }

  drain(early: EarlyEnd | undefined): void {
    for (const feed of [...this.open.values()]) feed.drain(early);
  }

  cancel(reason: unknown): void {
    for (const feed of [...this.open.values()]) feed.cancel(reason);
  }

  markAborted(reason: unknown): void {
    for (const feed of this.open.values()) feed.markAborted(reason);
  }

  /** Cancels the streams whose tasks wait for a worker. */
  cancelWaiting(reason: unknown): void {
    const feeds = this.config.dispatcher.streams;
    for (const feed of [...this.open.values()]) if (feeds.get(feed.id)?.queue.size) feed.cancel(reason);
  }

  /** Cancels the streams that the pool would refuse now. */
  cancelRefused(): void {
    for (const feed of [...this.open.values()]) {
      const refused = this.config.refusal(feed.request);
      if (refused) feed.cancel(refused.error);
    }
  }

  private readonly ended = (feed: FeedLifecycle): void => {
    this.open.delete(feed.id);
    this.totals.delete(feed.id);
    this.droppedBefore += feed.dropped;
    feed.leaveQuorum();
    this.config.changed();
  };
}
