import type { Source } from '../../base/contract/source.js';
import type { QueueKind } from '../../base/contract/task-queue.js';
import type { ByteLimit } from '../../dispatch/plan/model/look-ahead.js';

export const DEFAULT_BYTES: number = 64 * 2 ** 20;

export interface ByteLimitOptions {
  /** The option of the pool; undefined for the default. */
  readonly queueBytes?: number | undefined;
  /** Number of tasks that all workers together can run at the same time. */
  readonly capacity: number;
}

/** Returns the limit for the bytes that a source may be ahead; undefined if there is none. */
export function byteLimitOf(
  { queueBytes, capacity: slots }: ByteLimitOptions,
  source: Source,
  queue: QueueKind,
): ByteLimit | undefined {
  if (queueBytes === Number.POSITIVE_INFINITY) return undefined;
  if (queueBytes !== undefined) return { bytes: queueBytes, slots, followsWorkers: false, startsSlowly: true };
  const canRevoke = source.revokeCredits !== undefined;
  // The demand of `fromDemand` cannot be taken back.
  if (!canRevoke && !source.watch) return undefined;
  // A queue that chooses among its tasks needs as many as it can get. Pushed tasks exist anyway.
  const followsWorkers = !source.isPushed && !queue.ranked && !queue.keyRules;
  return { bytes: DEFAULT_BYTES, slots, followsWorkers, startsSlowly: !canRevoke };
}
