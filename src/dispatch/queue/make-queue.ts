import type { QueueKind, TaskQueue } from '../../base/contract/task-queue.js';
import { FifoQueue } from './fifo-queue.js';
import { KeyedQueue } from './keyed-queue.js';
import { ResultSlots } from './ordered-result-slots.js';
import { PriorityQueue } from './priority-queue.js';

/** Creates the queue that a stream of tasks needs, unless a policy gives it another. */
export function makeQueue({ ranked, keyed, ordered }: QueueKind): TaskQueue {
  // With equal priorities, a ranked queue is in pull order, and it sorts in tasks whose key has become free.
  if (keyed) return new KeyedQueue(new PriorityQueue(), ordered ? new ResultSlots() : undefined);
  return ranked ? new PriorityQueue() : new FifoQueue();
}
