import type { Task } from '../../base/contract/task.js';
import type { TaskQueue } from '../../base/contract/task-queue.js';
import { NO_KEY } from '../../base/task-marks.js';
import { TaskHeap } from './task-heap.js';
import { TaskList } from './task-list.js';

/** A first-in, first-out queue. Tasks that were put back go first. */
export class FifoQueue implements TaskQueue {
  isResting = false;
  private readonly putBackTasks = new TaskHeap((a, b) => a.id < b.id);
  private readonly waiting = new TaskList();

  get size(): number {
    return this.putBackTasks.size + this.waiting.size;
  }

  get ready(): number {
    return this.isResting ? 0 : this.size;
  }

  get returned(): number {
    return this.putBackTasks.size;
  }

  peek(fresh: number): Task | undefined {
    return this.putBackTasks.peek() ?? (fresh > 0 ? this.waiting.peek() : undefined);
  }

  push(task: Task): void {
    this.waiting.push(task);
  }

  putBack(tasks: readonly Task[]): void {
    for (const task of tasks) this.putBackTasks.push(task);
  }

  take(count: number, fresh: number = Number.POSITIVE_INFINITY): Task[] {
    if (this.putBackTasks.size > 0) return this.takePutBack(count);
    return this.waiting.takeUpTo(Math.max(0, Math.min(count, fresh)));
  }

  rest(key: unknown, isResting: boolean): void {
    if (key === NO_KEY) this.isResting = isResting;
  }

  settled(): void {
    // Tasks do not wait for each other in this queue.
  }

  remove(task: Task): boolean {
    return this.putBackTasks.remove(task) || this.waiting.remove(task);
  }

  clear(): Task[] {
    return [...this.putBackTasks.clear(), ...this.waiting.takeUpTo(this.waiting.size)];
  }

  private takePutBack(count: number): Task[] {
    const taken: Task[] = [];
    for (let next = this.putBackTasks.peek(); next && taken.length < count; next = this.putBackTasks.peek()) {
      // Only a task that was put back can be suspect: the others have never started.
      if (next.suspect && taken.length > 0) break;
      this.putBackTasks.pop();
      taken.push(next);
      if (next.suspect) break;
    }
    return taken;
  }
}
