import type { Marks, Task, WorkerId } from '../../base/contract/task.js';
import type { TaskQueue, WorkerChoice } from '../../base/contract/task-queue.js';

export interface QueueWatcher {
  entered(task: Task): void;
  /** May be called for a task that has left before. */
  left(task: Task): void;
}

/** Reports which tasks enter and leave another queue. */
export class WatchedQueue implements TaskQueue {
  inner: TaskQueue;
  private readonly watcher: QueueWatcher;

  constructor(inner: TaskQueue, watcher: QueueWatcher) {
    this.inner = inner;
    this.watcher = watcher;
  }

  get size(): number {
    return this.inner.size;
  }

  get ready(): number {
    return this.inner.ready;
  }

  get returned(): number {
    return this.inner.returned;
  }

  /** In a worker, a task would wait where no policy sees it. */
  get startsAtOnce(): boolean {
    return true;
  }

  get followsRoom(): boolean | undefined {
    return this.inner.followsRoom;
  }

  get choosesWorker(): boolean | undefined {
    return this.inner.choosesWorker;
  }

  peek(fresh: number): Task | undefined {
    return this.inner.peek(fresh);
  }

  push(task: Task, marks?: Marks): void {
    this.inner.push(task, marks);
    this.watcher.entered(task);
  }

  putBack(tasks: readonly Task[]): void {
    this.inner.putBack(tasks);
    for (const task of tasks) this.watcher.entered(task);
  }

  take(count: number, fresh: number): Task[] {
    return this.report(this.inner.take(count, fresh));
  }

  takeFor(terms: WorkerChoice): readonly [Task, WorkerId] | undefined {
    const taken = this.inner.takeFor?.(terms);
    if (taken) this.watcher.left(taken[0]);
    return taken;
  }

  /** A duplicate gets its outcome without being taken. */
  settled(tasks: readonly Task[]): void {
    this.inner.settled(this.report(tasks));
  }

  skip(task: Task): void {
    this.inner.skip?.(task);
  }

  remove(task: Task): boolean {
    const isRemoved = this.inner.remove(task);
    if (isRemoved) this.watcher.left(task);
    return isRemoved;
  }

  clear(): Task[] {
    return this.report(this.inner.clear());
  }

  private report<Tasks extends readonly Task[]>(gone: Tasks): Tasks {
    for (const task of gone) this.watcher.left(task);
    return gone;
  }
}
