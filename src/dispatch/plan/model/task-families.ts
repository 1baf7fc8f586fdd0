import type { Task } from '../../../base/contract/task.js';

/**
 * Tasks that can be cancelled individually, by index. A task and its descendants share an index and form a family; each
 * stays in it until it has its outcome.
 */
export class Families {
  /** Nearly every task has no descendants and is stored without a `Set`. */
  private readonly byIndex = new Map<number, Task | Set<Task>>();

  get size(): number {
    return this.byIndex.size;
  }

  has(index: number): boolean {
    return this.byIndex.has(index);
  }

  each(index: number, visit: (task: Task) => void): void {
    const family = this.byIndex.get(index);
    if (family instanceof Set) for (const task of family) visit(task);
    else if (family) visit(family);
  }

  /** Like `each`, but also removes the family, because all of its tasks get their outcome now. */
  takeEach(index: number, visit: (task: Task) => void): void {
    this.each(index, visit);
    this.byIndex.delete(index);
  }

  add(task: Task): void {
    const { index } = task;
    const family = this.byIndex.get(index);
    if (family === undefined) this.byIndex.set(index, task);
    else if (family instanceof Set) family.add(task);
    else this.byIndex.set(index, new Set([family, task]));
  }

  /** Removes a task that has its outcome. */
  delete(task: Task): void {
    const family = this.byIndex.get(task.index);
    if (family === task) this.byIndex.delete(task.index);
    else if (family instanceof Set && family.delete(task) && family.size === 1) {
      const [last] = family;
      this.byIndex.set(task.index, last as Task);
    }
  }

  clear(): void {
    this.byIndex.clear();
  }

  /** Returns a copy in which each task is replaced by `convert(task)`. */
  map(convert: (task: Task) => Task): Families {
    const mapped = new Families();
    for (const index of this.byIndex.keys()) this.each(index, (task) => mapped.add(convert(task)));
    return mapped;
  }
}
