// The workers that the dispatcher can use, and how many tasks they may run.

import type { Task, WorkerId } from '../task.js';
import type { WorkerLeases } from './worker-leases.js';

/** Holds each worker from when it is ready until its exit. */
export class WorkerSet {
  /** By ascending id. */
  all: readonly WorkerLeases[] = [];
  /** `size.max`. Spare workers exceed it: they stand in for workers that are stuck or wait for a consumer. */
  maxSize: number;
  /** Number of tasks that each worker runs at a time. */
  concurrency: number;
  /** Whether the worker sets `concurrency` itself. That number includes the tasks that it wants in advance. */
  isSelfPaced = false;

  constructor(maxSize: number, concurrency: number) {
    this.maxSize = maxSize;
    this.concurrency = concurrency;
  }

  /** Number of tasks that the pool runs at a time. */
  get slots(): number {
    return this.maxSize * this.concurrency;
  }

  get hasFreeSlot(): boolean {
    return this.all.some((worker) => worker.load < this.concurrency && worker.acceptsTasks);
  }

  get hasSpares(): boolean {
    return this.all.length > this.maxSize;
  }

  /** Number of tasks that were sent to workers and have not been answered. */
  get load(): number {
    return this.all.reduce((sum, { load }) => sum + load, 0);
  }

  get(id: WorkerId): WorkerLeases | undefined {
    return this.all.find((worker) => worker.id === id);
  }

  /** Returns the worker in which a task is in flight. `task.worker` alone may name one that the task has left. */
  holderOf(task: Task): WorkerLeases | undefined {
    const worker = this.get(task.worker);
    return worker?.find(task.lease) === task ? worker : undefined;
  }

  add(worker: WorkerLeases): void {
    this.all = [...this.all, worker].sort((a, b) => a.id - b.id);
  }

  remove(worker: WorkerLeases): void {
    this.all = this.all.filter((each) => each !== worker);
  }

  resize(maxSize: number): void {
    this.maxSize = maxSize;
  }

  /** The only worker, which stands for remote machines, wants this many tasks from now on. */
  onCapacity(concurrency: number): void {
    this.isSelfPaced = true;
    this.maxSize = 1;
    this.concurrency = concurrency;
  }
}
