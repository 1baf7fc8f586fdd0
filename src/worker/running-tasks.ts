import type { LeaseId } from '../base/contract/task.js';
import type { RunningTask } from './task-context.js';

/** The running tasks of a worker. Each has a place, numbered from 0 up to the concurrency. */
export class RunningTasks {
  /** Number of running tasks. */
  running = 0;
  private readonly tasks: (RunningTask | undefined)[];

  constructor(count: number) {
    this.tasks = new Array<RunningTask | undefined>(count).fill(undefined);
  }

  get isFull(): boolean {
    return this.running === this.tasks.length;
  }

  /** The first free place. There must be one. */
  get free(): number {
    return this.running === 0 ? 0 : this.tasks.indexOf(undefined);
  }

  enter(task: RunningTask): void {
    this.tasks[task.place] = task;
    this.running++;
  }

  leave(task: RunningTask): void {
    this.tasks[task.place] = undefined;
    this.running--;
  }

  find(lease: LeaseId): RunningTask | undefined {
    return this.tasks.find((task) => task?.lease === lease);
  }

  all(): RunningTask[] {
    return this.tasks.filter((task) => task !== undefined);
  }
}
