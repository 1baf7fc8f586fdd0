import { SMALL_TASK_BYTES } from '../../../base/serialization/estimate-bytes.js';

/** By default so many bytes may always wait for a worker. They are still in the processor's cache when they are sent. */
const CACHED_BYTES = 2 * 2 ** 20;

/** A queue with fewer tasks is filled up after each answer. */
const STOCK = 512;

/** Limits by the size of its tasks how far a source is ahead of the workers. */
export interface ByteLimit {
  /** Maximum for the unsettled tasks beyond one for each slot. One task may always wait. */
  readonly bytes: number;
  /** Number of tasks that all workers together run at the same time. */
  slots: number;
  /** Large tasks are pulled only for the next batch of each slot. */
  readonly followsWorkers: boolean;
  /** Until the size of a task is known, only one is pulled for each slot, and one more. */
  readonly startsSlowly: boolean;
}

/** What the limit must know about a feed. */
interface Feed {
  readonly byteLimit?: ByteLimit | undefined;
  readonly maxUnsettled: number;
  readonly inFlight: number;
  readonly batch: number;
  readonly queue: { readonly ready: number };
  taskBytes: number;
}

/** Returns how many more tasks of a feed fit into its byte limit, those that were requested included. */
export function roomByBytes(feed: Feed, unsettled: number): number {
  const { byteLimit, taskBytes } = feed;
  if (taskBytes === 0 && byteLimit?.startsSlowly) return byteLimit.slots + 1 - unsettled;
  if (!byteLimit || !isLimitedByBytes(feed, taskBytes)) return feed.maxUnsettled;
  const { bytes, slots, followsWorkers } = byteLimit;
  const room = slots + Math.max(1, Math.floor(bytes / taskBytes)) - unsettled;
  if (!followsWorkers) return room;
  const cached = Math.ceil(CACHED_BYTES / taskBytes);
  const wanted = Math.max(cached, slots * Math.min(feed.batch, cached));
  // Tasks that wait for a retry do not count here: they would leave workers idle.
  return Math.min(room, wanted - feed.queue.ready);
}

/** Whether so many short tasks wait that the source can be asked after a later answer, for more of them at once. */
export const isWellStocked = ({ byteLimit, batch, inFlight, queue, maxUnsettled }: Feed): boolean =>
  byteLimit?.followsWorkers === true && batch > 1 && inFlight > 0 && queue.ready > Math.max(STOCK, maxUnsettled / 2);

/** Whether `maxUnsettled` tasks of this size would be too much. */
export const isLimitedByBytes = ({ byteLimit, maxUnsettled }: Feed, taskBytes: number): boolean =>
  byteLimit !== undefined &&
  (taskBytes * maxUnsettled > byteLimit.bytes || (byteLimit.followsWorkers && taskBytes > SMALL_TASK_BYTES));

/** Updates the estimated size of a task. It grows at once, and shrinks as smaller tasks replace those that are unsettled. */
export function recordTaskBytes(feed: Feed, bytes: number, count: number, unsettled: number): void {
  const mean = Math.floor((feed.taskBytes * unsettled + bytes * count) / (unsettled + count));
  feed.taskBytes = Math.max(bytes, mean);
}
