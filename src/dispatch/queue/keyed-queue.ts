import type { Task } from '../../base/contract/task.js';
import type { TaskQueue } from '../../base/contract/task-queue.js';
import { FifoQueue } from './fifo-queue.js';
import { NO_KEY } from './key-and-priority.js';
import type { ResultSlots } from './ordered-result-slots.js';

/** A key in use: the task that holds it and those that wait for it. Most keys have no waiting tasks. */
interface KeyLock {
  holder: Task;
  waiting: FifoQueue | undefined;
}

/**
 * Runs one task of each key at a time, in the order in which they came. A task holds its key from the moment it could
 * be taken until it has its outcome, including all attempts and the waits between them. Tasks whose key is free are in
 * another queue, which decides their order. A key without tasks is forgotten.
 */
export class KeyedQueue implements TaskQueue {
  private readonly locks = new Map<unknown, KeyLock>();
  private readonly free: TaskQueue;
  private readonly places: ResultSlots | undefined;
  /** Number of tasks that wait for their key, and how many of them hold a place among the results. */
  private waiting = 0;
  private overtaken = 0;

  /**
   * @param free - holds the tasks whose key is free. It must sort in tasks that are added late.
   * @param places - the places that overtaken tasks keep among ordered results. `free` must then be in order of `seq`.
   */
  constructor(free: TaskQueue, places?: ResultSlots) {
    this.free = free;
    this.places = places;
  }

  get size(): number {
    return this.free.size + this.waiting;
  }

  get ready(): number {
    return this.free.ready;
  }

  get returned(): number {
    return this.free.returned + this.overtaken;
  }

  peek(fresh: number): Task | undefined {
    const first = this.free.peek(fresh);
    return first && this.places && this.places.cost(first.seq) > fresh ? this.free.peek(0) : first;
  }

  push(task: Task): void {
    const lock = task.key === NO_KEY ? undefined : this.locks.get(task.key);
    if (lock) {
      lock.waiting ??= new FifoQueue();
      lock.waiting.push(task);
      this.waiting++;
      return;
    }
    if (task.key !== NO_KEY) this.locks.set(task.key, { holder: task, waiting: undefined });
    this.free.push(task);
  }

  putBack(tasks: readonly Task[]): void {
    this.free.putBack(tasks);
  }

  take(count: number, fresh: number): Task[] {
    return this.places ? this.takeOrdered(this.places, count, fresh) : this.free.take(count, fresh);
  }

  settled(tasks: readonly Task[]): void {
    for (const task of tasks) this.releaseKey(task);
  }

  /** Gives the key of a settled task to the next task that waits for it. */
  private releaseKey(task: Task): void {
    const lock = this.locks.get(task.key);
    if (lock?.holder !== task) return;
    const [next] = lock.waiting?.take(1, 1) ?? [];
    if (!next) {
      this.locks.delete(task.key);
      return;
    }
    lock.holder = next;
    if (lock.waiting?.size === 0) lock.waiting = undefined;
    this.waiting--;
    if (this.places?.has(next.seq)) {
      this.overtaken--;
      this.free.putBack([next]);
    } else {
      this.free.push(next);
    }
  }

  skip({ seq }: Task): void {
    this.places?.remove(seq);
  }

  remove(task: Task): boolean {
    if (!this.free.remove(task) && !this.removeWaiting(task)) return false;
    this.places?.remove(task.seq);
    return true;
  }

  clear(): Task[] {
    const waiting = [...this.locks.values()].flatMap((lock) => lock.waiting?.clear() ?? []);
    this.locks.clear();
    this.waiting = 0;
    this.overtaken = 0;
    return [...this.free.clear(), ...waiting.sort((a, b) => a.id - b.id)];
  }

  private takeOrdered(places: ResultSlots, count: number, fresh: number): Task[] {
    const taken: Task[] = [];
    let room = fresh;
    while (taken.length < count) {
      const next = this.peek(room);
      if (!next || (next.suspect && taken.length > 0)) break;
      const cost = places.cost(next.seq);
      this.free.take(1, cost);
      taken.push(next);
      if (next.suspect) break;
      if (cost === 0) continue;
      room -= cost;
      // One of the places is that of the task itself.
      this.overtaken += cost - 1;
      places.take(next.seq);
    }
    return taken;
  }

  private removeWaiting(task: Task): boolean {
    const lock = this.locks.get(task.key);
    if (!lock?.waiting?.remove(task)) return false;
    if (lock.waiting.size === 0) lock.waiting = undefined;
    this.waiting--;
    if (this.places?.has(task.seq)) this.overtaken--;
    return true;
  }
}
