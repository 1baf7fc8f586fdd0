import type { Task } from '../../../base/contract/task.js';

/**
 * Holds messages that a broker delivers again while their first delivery is still in the pool, until the journal can
 * answer them with its outcome. In an ordered stream, later messages wait as well, so that they keep their position.
 */
export class Redeliveries {
  /** The names of the messages in the pool, by task index. */
  private readonly names = new Map<number, string>();
  /** For each of these names, whether a redelivery waits for it. */
  private readonly isAwaited = new Map<string, boolean>();
  private readonly held: unknown[] = [];
  private readonly isOrdered: boolean;

  constructor(isOrdered: boolean) {
    this.isOrdered = isOrdered;
  }

  get size(): number {
    return this.held.length;
  }

  /** Records that a message has entered the pool. */
  track(index: number, name: string): void {
    this.names.set(index, name);
    this.isAwaited.set(name, false);
  }

  /** Holds a message if it must wait, and returns whether it does. `name` is an error if it has none. */
  hold(message: unknown, name: string | Error): boolean {
    if (typeof name === 'string' && this.isAwaited.has(name)) this.isAwaited.set(name, true);
    else if (!this.isOrdered || this.size === 0) return false;
    this.held.push(message);
    return true;
  }

  /** Forgets tasks that were stored or cancelled. Returns whether a message was waiting for one of them. */
  settle(tasks: readonly Task[]): boolean {
    let wasAwaited = false;
    for (const { index } of tasks) {
      const name = this.names.get(index);
      if (name === undefined) continue;
      if (this.isAwaited.get(name)) wasAwaited = true;
      this.names.delete(index);
      this.isAwaited.delete(name);
    }
    return wasAwaited;
  }

  /** Removes all held messages, and returns them in order. */
  takeAll(): unknown[] {
    return this.held.splice(0);
  }
}
