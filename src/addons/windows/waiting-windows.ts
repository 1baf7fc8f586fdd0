import { IndexedPriorityQueue } from '../../base/collections/indexed-priority-queue.js';
import type { Task } from '../../base/contract/task.js';

/** The search for the bad tasks of a window. All parts of the window share it. */
export interface Search {
  /** Number of parts that were split since a part has succeeded. */
  splits: number;
  /** When the halves of the last part are due, in ms of the pool's clock. */
  dueAt: number;
}

/** The group of tasks whose window has failed. It replaces what `window.by` said. */
export class Regroup {
  /** Each of the tasks gets a window of its own. Otherwise they get one together, and no other task joins. */
  readonly isOneByOne: boolean;
  /** See `JointLease.retries`. */
  readonly retries: number;
  readonly search: Search;

  constructor(isOneByOne: boolean, retries = 0, search: Search = { splits: 0, dueAt: 0 }) {
    this.isOneByOne = isOneByOne;
    this.retries = retries;
    this.search = search;
  }
}

/** Tasks that will go to a worker together. Never empty. */
export interface Window {
  readonly id: number;
  readonly group: unknown;
  readonly tasks: Set<Task>;
  /** When it has waited long enough, in ms of the pool's clock. */
  dueAt: number;
}

/** The windows of a pool that no worker has yet. */
export class WaitingWindows {
  readonly size: number;
  readonly all: Map<number, Window> = new Map();
  /** The windows that take no more tasks, in the order in which they became full. */
  readonly full: Set<Window> = new Set();
  readonly withinMs: number;
  /** The other windows, by group. */
  private readonly filling = new Map<unknown, Window>();
  private readonly byDueTime = new IndexedPriorityQueue();
  private nextId = 0;

  constructor(size: number, withinMs: number) {
    this.size = size;
    this.withinMs = withinMs;
  }

  /** The window that is due first. */
  get oldest(): Window | undefined {
    return this.all.get(this.byDueTime.first as number);
  }

  add(task: Task, group: unknown): Window {
    const again = group instanceof Regroup ? group : undefined;
    const dueAt = task.queuedAt + (again ? 0 : this.withinMs);
    const window = this.filling.get(group) ?? this.open(group);
    window.tasks.add(task);
    if (dueAt < window.dueAt) {
      window.dueAt = dueAt;
      // The parts of a window go in the order of their tasks, so the search is depth-first.
      this.byDueTime.set(window.id, dueAt, again ? task.id - Number.MAX_SAFE_INTEGER : 0);
    }
    if (window.tasks.size === this.size || again?.isOneByOne) {
      this.filling.delete(group);
      this.full.add(window);
    }
    return window;
  }

  remove(task: Task, window: Window): void {
    window.tasks.delete(task);
    if (window.tasks.size > 0) return;
    if (!this.full.delete(window)) this.filling.delete(window.group);
    this.all.delete(window.id);
    this.byDueTime.forget(window.id);
  }

  private open(group: unknown): Window {
    const window = { id: this.nextId++, group, tasks: new Set<Task>(), dueAt: Number.POSITIVE_INFINITY };
    this.all.set(window.id, window);
    this.filling.set(group, window);
    return window;
  }
}
