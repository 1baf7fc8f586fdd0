import type { QueueContext, QueueKind, TaskQueue } from '../../base/contract/task-queue.js';
import { FifoQueue } from './fifo-queue.js';
import { KeyedQueue } from './keyed-queue.js';
import { PriorityQueue } from './priority-queue.js';

/** Creates the queue that a stream of tasks needs. */
export function makeQueue({ ranked, ordered, keyRules }: QueueKind, context: QueueContext): TaskQueue {
  if (keyRules) return new KeyedQueue(keyRules, ordered, context);
  return ranked ? new PriorityQueue() : new FifoQueue();
}
