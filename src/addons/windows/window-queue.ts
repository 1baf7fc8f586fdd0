import type { Marks, Task } from '../../base/contract/task.js';
import type { TaskQueue } from '../../base/contract/task-queue.js';
import type { WaitingWindows, Window } from './waiting-windows.js';

/**
 * The queue of a feed in a pool with windows. An inner queue decides the order. Tasks that are taken from it are staged
 * in a window: they hold their key and their place among the results, but count as queued until they are removed.
 */
export class WindowQueue implements TaskQueue {
  inner: TaskQueue;
  readonly followsRoom = true;
  /** The staged tasks with their windows, the earliest first. */
  readonly staged: Map<Task, Window> = new Map();
  /** The group of each task that has one, until the task is settled. */
  readonly groups: Map<Task, unknown> = new Map();
  private readonly windows: WaitingWindows;

  constructor(inner: TaskQueue, windows: WaitingWindows) {
    this.inner = inner;
    this.windows = windows;
  }

  get size(): number {
    return this.inner.size + this.staged.size;
  }

  get ready(): number {
    return this.inner.ready;
  }

  get returned(): number {
    return this.inner.returned + this.staged.size;
  }

  peek(fresh: number): Task | undefined {
    return this.inner.peek(fresh);
  }

  push(task: Task, marks?: Marks): void {
    if (marks?.group !== undefined) this.groups.set(task, marks.group);
    this.inner.push(task, marks);
  }

  putBack(tasks: readonly Task[]): void {
    this.inner.putBack(tasks);
  }

  /** Stages the next tasks. */
  take(count: number, fresh: number): Task[] {
    const tasks = this.inner.take(count, fresh);
    for (const task of tasks) this.staged.set(task, this.windows.add(task, this.groups.get(task)));
    return tasks;
  }

  /** Takes the tasks of a key that rests out of their windows. */
  rest(key: unknown, isResting: boolean): void {
    if (isResting) this.inner.putBack([...this.staged.keys()].filter((task) => task.key === key && this.remove(task)));
  }

  settled(tasks: readonly Task[]): void {
    if (this.groups.size > 0) for (const task of tasks) this.groups.delete(task);
    this.inner.settled(tasks);
  }

  skip(task: Task): void {
    this.inner.skip?.(task);
  }

  remove(task: Task): boolean {
    const window = this.staged.get(task);
    if (!window) return this.inner.remove(task);
    this.windows.remove(task, window);
    return this.staged.delete(task);
  }

  clear(): Task[] {
    return [...this.staged.keys()].filter((task) => this.remove(task)).concat(this.inner.clear());
  }
}
