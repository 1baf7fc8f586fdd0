import { FifoQueue } from '../../queue/fifo-queue.js';
import { type Feed, type PlanState, TARGET_MS } from '../model/plan-state.js';
import { maxBatch } from '../model/task-cost.js';

/** Target running time in ms of a batch that no task could pass. */
const LONG_TARGET_MS = 16;

/**
 * Lets batches be long while one stream without priorities or keys has the workers to itself. Until V8 has compiled the
 * pool, a message costs up to a tenth of a short batch, and each one gives V8 more to compile.
 *
 * Call this when a feed was opened or closed. What waits in long batches is overdue as soon as a second feed is there.
 */
export function updateTarget(state: PlanState): void {
  if (state.feeds.size > 2) return;
  const [first] = state.feeds.values();
  const wasLong = state.targetMs === LONG_TARGET_MS;
  const isLong =
    state.allowsLongBatches && state.canSeeRunning && state.feeds.size === 1 && isPlainStream(first as Feed);
  state.targetMs = isLong ? LONG_TARGET_MS : TARGET_MS;
  if (!wasLong || !first || first.batch <= maxBatch(state, first)) return;
  first.batch = maxBatch(state, first);
  state.reviewAt = state.now;
  for (const worker of state.workers.values()) worker.reviewedBefore = worker.nextLease;
}

const isPlainStream = ({ maxUnsettled, queue }: Feed): boolean => maxUnsettled > 0 && queue instanceof FifoQueue;
