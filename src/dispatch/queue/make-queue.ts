import type { QueueKind, TaskQueue } from '../../base/contract/task-queue.js';
import { FifoQueue } from './fifo-queue.js';
import { PriorityQueue } from './priority-queue.js';

/** Creates the queue that a stream of tasks needs, unless a policy gives it another. */
export const makeQueue = ({ ranked }: QueueKind): TaskQueue => (ranked ? new PriorityQueue() : new FifoQueue());
