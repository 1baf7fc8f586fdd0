import { LEVEL_MS, NO_KEY } from '../../base/task-attributes.js';
import type { Task } from '../../base/types/task.js';
import type { TaskQueue } from '../../base/types/task-queue.js';
import { TaskHeap } from './task-heap.js';
import { TaskList } from './task-list.js';

/**
 * Orders tasks by priority and age; without priorities, it is first in, first out.
 *
 * A task overtakes newer tasks of a higher priority once it has waited one second
 * longer for each level between them, so no task starves. A task that was put back keeps its rank.
 *
 * All tasks age at the same rate, so two tasks never change their order and none has to be moved.
 */
export class PriorityQueue implements TaskQueue {
  private isBackingOff = false;
  /** New tasks that came in the order of their rank, as nearly all do. Sorting them into a heap would cost more. */
  private readonly fifo = new TaskList();
  /** Rank and id of the last task in `fifo`. */
  private lastRank = 0;
  private lastId = 0;
  /** New tasks that outrank earlier ones. */
  private readonly overtaking = new TaskHeap(byPriority);
  private readonly putBackTasks = new TaskHeap(byPriority);

  get size(): number {
    return this.fifo.size + this.overtaking.size + this.putBackTasks.size;
  }

  get ready(): number {
    return this.isBackingOff ? 0 : this.size;
  }

  get returned(): number {
    return this.putBackTasks.size;
  }

  peek(fresh: number): Task | undefined {
    return this.selectQueue(fresh).peek();
  }

  push(task: Task): void {
    const rank = rankOf(task);
    if (this.fifo.size > 0 && (rank === this.lastRank ? task.id < this.lastId : rank > this.lastRank)) {
      this.overtaking.push(task);
      return;
    }
    this.fifo.push(task);
    this.lastRank = rank;
    this.lastId = task.id;
  }

  putBack(tasks: readonly Task[]): void {
    for (const task of tasks) this.putBackTasks.push(task);
  }

  take(count: number, fresh: number): Task[] {
    if (this.overtaking.size + this.putBackTasks.size === 0) return this.fifo.takeUpTo(Math.min(count, fresh));
    const taken: Task[] = [];
    let capacity = fresh;
    while (taken.length < count) {
      const from = this.selectQueue(capacity);
      const next = from.peek();
      if (!next || (next.suspect && taken.length > 0)) break;
      from.take();
      taken.push(next);
      if (next.suspect) break;
      if (from !== this.putBackTasks) capacity--;
    }
    return taken;
  }

  setBackoff(key: unknown, isBackingOff: boolean): void {
    if (key === NO_KEY) this.isBackingOff = isBackingOff;
  }

  remove(task: Task): boolean {
    return this.putBackTasks.remove(task) || this.overtaking.remove(task) || this.fifo.remove(task);
  }

  clear(): Task[] {
    const tasks = [...this.putBackTasks.clear(), ...this.overtaking.clear(), ...this.fifo.takeUpTo(this.fifo.size)];
    return tasks.sort((a, b) => (byPriority(a, b) ? -1 : 1));
  }

  /**
   * Returns the part of the queue that holds the next task. Without room for a new task, only those that were put back
   * may go.
   */
  private selectQueue(capacity: number): Pick<TaskHeap, 'peek' | 'take'> {
    const returned = this.putBackTasks.peek();
    if (capacity <= 0) return this.putBackTasks;
    const overtaking = this.overtaking.peek();
    const fifoHead = this.fifo.peek();
    const isOvertaken = overtaking !== undefined && (!fifoHead || byPriority(overtaking, fifoHead));
    const first = isOvertaken ? overtaking : fifoHead;
    if (returned && (!first || byPriority(returned, first))) return this.putBackTasks;
    return isOvertaken ? this.overtaking : this.fifo;
  }
}

const rankOf = ({ priority, queuedAt }: Task): number => priority * LEVEL_MS - queuedAt;

export function byPriority(a: Task, b: Task): boolean {
  const first = rankOf(a);
  const second = rankOf(b);
  return first === second ? a.id < b.id : first > second;
}
