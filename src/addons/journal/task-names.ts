import { createHash } from 'node:crypto';
import type { Task } from '../../base/contract/task.js';
import type { LineWriter } from './format/line-writer.js';
import { childText, numberText } from './format/record-text.js';

/** Knows by which name or number each unsettled task stands in the journal, as the beginning of its record. */
export class TaskNames {
  /** Tasks that were pulled, by index. Tasks with consecutive numbers need no place here. */
  private readonly pulled = new Map<number, string>();
  /** Child tasks, by id. */
  private readonly children = new Map<number, string>();
  private linearFrom = Number.POSITIVE_INFINITY;
  private shift = 0;

  setPulled(index: number, name: string): void {
    this.pulled.set(index, name);
  }

  /** From this index on, each task has the number after that of the task before. */
  countFrom(index: number, number: number): void {
    if (index >= this.linearFrom) return;
    this.linearFrom = index;
    this.shift = number - index;
  }

  setChild(task: Task, number: number): void {
    this.children.set(task.id, childText(number));
  }

  /** Writes the name of a task that has its outcome, and forgets it. */
  write(lines: LineWriter, task: Task): void {
    const name = this.take(task);
    if (name === undefined) lines.add('{"n":').number(task.index + this.shift);
    else lines.add(name);
  }

  /** Returns the name of a task without an outcome in words, in at most 120 characters. */
  describe({ id, index }: Task): string {
    const name = (this.children.get(id) ?? this.pulled.get(index) ?? numberText(index + this.shift)).replace(
      /^\{"(\w+)":/,
      (_, kind) => (kind === 'id' ? 'task ' : kind === 'n' ? 'task number ' : 'child task '),
    );
    if (name.length <= 120) return name;
    return `${name.slice(0, 100)}… (${createHash('sha256').update(name).digest('hex').slice(0, 16)})`;
  }

  /** Forgets a task, and returns its name; undefined if it has the number after that of the task before. */
  take({ id, index }: Task): string | undefined {
    const child = this.children.size > 0 ? this.children.get(id) : undefined;
    if (child !== undefined) {
      this.children.delete(id);
      return child;
    }
    const name = this.pulled.size > 0 ? this.pulled.get(index) : undefined;
    if (name === undefined) return undefined;
    this.pulled.delete(index);
    return name;
  }
}
