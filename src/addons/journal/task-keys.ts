import { createHash } from 'node:crypto';
import type { Task } from '../../base/types/task.js';
import type { TaskKey } from './storage/schema.js';

const LABELS = { number: 'task number', id: 'task', child: 'child task' };

/** The journal keys of the tasks that are in the pool. */
export class TaskKeys {
  /** Tasks from the source, by their index in the stream. */
  private readonly pulled = new Map<number, TaskKey>();
  /** Child tasks that were enqueued in this run, by their id in the pool. */
  private readonly children = new Map<number, TaskKey>();
  private readonly ids = new Set<TaskKey['value']>();

  addPulled(index: number, key: TaskKey): void {
    this.pulled.set(index, key);
    if (key.kind === 'id') this.ids.add(key.value);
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
    if (this.children.delete(id)) return;
    const key = this.pulled.get(index);
    if (key?.kind === 'id') this.ids.delete(key.value);
    this.pulled.delete(index);
  }

  /** Returns a name of at most 120 characters that is the same in every run. */
  describe(task: Task): string {
    const key = this.get(task);
    // A child task can start before its parent is stored, which gives it its key.
    const name = key ? `${LABELS[key.kind]} ${JSON.stringify(key.value)}` : 'a new child task';
    if (name.length <= 120) return name;
    return `${name.slice(0, 100)}… (${createHash('sha256').update(name).digest('hex').slice(0, 16)})`;
  }
}
