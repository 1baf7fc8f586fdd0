import { Heap } from '../../base/collections/heap.js';
import type { Task } from '../../base/types/task.js';

/** A heap of tasks from which any task can be removed. */
export class TaskHeap extends Heap<Task> {
  constructor(before: (a: Task, b: Task) => boolean) {
    super(before, (task: { queueIndex: number }, at) => {
      task.queueIndex = at;
    });
  }

  /** Takes the first task. */
  take(): Task | undefined {
    return this.pop();
  }

  /** Returns false if the task is not in this heap. */
  remove(task: Task): boolean {
    if (this.at(task.queueIndex) !== task) return false;
    this.removeAt(task.queueIndex);
    return true;
  }
}
