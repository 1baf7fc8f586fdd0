// Links each task in the pool to the key under which its outcome will be stored.

import type { Task } from '../../task.js';
import type { TaskKey } from './storage/schema.js';

/** The journal keys of the tasks that are in the pool. */
export class TaskKeys {
  /** Tasks from the source, by their index in the stream. */
  readonly pulled: Map<number, TaskKey> = new Map();
  /** Child tasks that were enqueued in this run, by their id in the pool. */
  private readonly children = new Map<number, TaskKey>();
  /** The values of the option `id` among `pulled`, to detect a repeated one. */
  private readonly ids = new Set<TaskKey['value']>();
  /** The ids that have entered the pool since the last commit, in their order, if the run records that. */
  private readonly arrivals: TaskKey['value'][] | undefined;

  constructor(recordsArrivals: boolean) {
    this.arrivals = recordsArrivals ? [] : undefined;
  }

  addPulled(index: number, key: TaskKey): void {
    this.pulled.set(index, key);
    if (key.kind !== 'id') return;
    this.ids.add(key.value);
    this.arrivals?.push(key.value);
  }

  takeArrivals(): TaskKey['value'][] {
    return this.arrivals?.splice(0) ?? [];
  }

  addChild(task: Task, child: number): void {
    this.children.set(task.id, { kind: 'child', value: child });
  }

  hasId(id: TaskKey['value']): boolean {
    return this.ids.has(id);
  }

  get({ id, index }: Task): TaskKey | undefined {
    return this.children.get(id) ?? this.pulled.get(index);
  }

  delete({ id, index }: Task): void {
    // A child task shares the index of its parent, so it must leave the entry in `pulled` alone.
    if (this.children.delete(id)) return;
    const key = this.pulled.get(index);
    if (key?.kind === 'id') this.ids.delete(key.value);
    this.pulled.delete(index);
  }
}
