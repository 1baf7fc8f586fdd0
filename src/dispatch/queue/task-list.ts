import type { Task } from '../../base/types/task.js';

/** The array is not compacted while it has fewer unused entries than this. */
const COMPACT_THRESHOLD = 1024;

/** A FIFO list from which any task can be removed. All operations take amortized constant time. */
export class TaskList {
  /** The tasks start at `head`. A removed task leaves undefined, but never at `head` while there are tasks. */
  private tasks: (Task | undefined)[] = [];
  private head = 0;
  /** Number of removed tasks that have left a gap behind `head`. */
  private gaps = 0;
  /** The `queueIndex` of the first entry of the array. */
  private origin = 0;

  get size(): number {
    return this.tasks.length - this.head - this.gaps;
  }

  peek(): Task | undefined {
    return this.tasks[this.head];
  }

  push(task: Task & { queueIndex: number }): void {
    task.queueIndex = this.origin + this.tasks.push(task) - 1;
  }

  /** Takes the task that has waited longest. */
  take(): Task | undefined {
    const { head } = this;
    const task = this.tasks[head];
    if (!task) return undefined;
    this.tasks[head] = undefined;
    this.moveTo(head + 1);
    return task;
  }

  /** Takes up to `count` tasks, those that have waited longest first. */
  takeUpTo(count: number): Task[] {
    if (this.gaps > 0) return this.takeAmongGaps(count);
    const end = Math.min(this.head + count, this.tasks.length);
    const taken = this.tasks.slice(this.head, end) as Task[];
    // Release the taken tasks: they may be large.
    if (end < this.tasks.length) this.tasks.fill(undefined, this.head, end);
    this.moveTo(end);
    return taken;
  }

  /** Returns false if the task is not in this list. */
  remove(task: Task): boolean {
    const at = task.queueIndex - this.origin;
    if (at < this.head || this.tasks[at] !== task) return false;
    this.tasks[at] = undefined;
    this.gaps++;
    if (at === this.head) this.moveTo(at);
    else if (this.gaps > COMPACT_THRESHOLD && this.gaps * 2 > this.tasks.length - this.head) this.closeGaps();
    return true;
  }

  private takeAmongGaps(count: number): Task[] {
    const { tasks } = this;
    const taken: Task[] = [];
    let at = this.head;
    for (; at < tasks.length && taken.length < count; at++) {
      const task = tasks[at];
      if (task) taken.push(task);
      else this.gaps--;
      tasks[at] = undefined;
    }
    this.moveTo(at);
    return taken;
  }

  private moveTo(end: number): void {
    const { tasks } = this;
    let head = end;
    while (this.gaps > 0 && head < tasks.length && tasks[head] === undefined) {
      head++;
      this.gaps--;
    }
    const isEmpty = head === tasks.length;
    if (!isEmpty && (head <= COMPACT_THRESHOLD || head * 2 <= tasks.length)) {
      this.head = head;
      return;
    }
    this.origin += head;
    this.tasks = isEmpty ? [] : tasks.slice(head);
    this.head = 0;
  }

  private closeGaps(): void {
    this.origin += this.tasks.length;
    const left = this.tasks.filter((task) => task !== undefined);
    this.tasks = [];
    this.head = 0;
    this.gaps = 0;
    for (const task of left) this.push(task);
  }
}
