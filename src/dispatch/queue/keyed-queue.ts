import { LEVEL_MS, NO_KEY } from '../../base/task-attributes.js';
import type { Task } from '../../base/types/task.js';
import type { KeyRules, QueueContext, TaskQueue } from '../../base/types/task-queue.js';
import { KeyLimits, type ReadyQueue } from './key-limits.js';
import { byRank, type Entry, entryHeap } from './keyed-entry.js';
import { ResultSlots } from './ordered-result-slots.js';

/**
 * The queue for tasks that have a `key`. Tasks are grouped by key. The first task of a group is ready when the limits
 * of its key allow it, and ready tasks are taken by rank.
 */
export class KeyedQueue implements TaskQueue, ReadyQueue {
  size = 0;
  returned = 0;
  private readonly context: QueueContext;
  private readonly entries = new Map<number, Entry>();
  private readonly limits: KeyLimits;
  private readonly candidates = entryHeap(byRank);
  private readonly returnedCandidates = entryHeap(byRank);
  private readonly resultSlots: ResultSlots | undefined;
  private readonly rules: KeyRules;
  private turns = 0;

  constructor(rules: KeyRules, ordered: boolean, context: QueueContext) {
    this.rules = rules;
    this.context = context;
    this.limits = new KeyLimits(rules, this);
    this.resultSlots = ordered ? new ResultSlots() : undefined;
  }

  get ready(): number {
    return this.limits.ready;
  }

  /** Prefetching is disabled under a rate limit, because the rate counts tasks when they are sent. */
  get startsImmediately(): boolean {
    return this.rules.rate !== undefined;
  }

  get wakeAt(): number | undefined {
    return this.limits.wakeAt;
  }

  advance(): void {
    this.limits.expire(this.context.now);
  }

  peek(fresh: number): Task | undefined {
    return this.next(fresh)?.task;
  }

  push(task: Task): void {
    const entry: Entry = {
      task,
      group: this.limits.groupOf(task.key),
      isWaiting: true,
      holdsKey: false,
      isReturned: false,
      rank: 0,
      turn: task.id,
      queueIndex: -1,
    };
    this.entries.set(task.id, entry);
    this.size++;
    this.limits.add(entry);
  }

  putBack(tasks: readonly Task[]): void {
    for (const task of tasks) {
      const entry = this.entries.get(task.id) as Entry;
      entry.isReturned = !this.resultSlots;
      this.size++;
      this.returned++;
      this.limits.add(entry);
    }
  }

  take(count: number, fresh: number): Task[] {
    const taken: Task[] = [];
    let capacity = fresh;
    while (taken.length < count) {
      const entry = this.next(capacity);
      if (!entry || (entry.task.suspect && taken.length > 0)) break;
      capacity -= this.cost(entry);
      taken.push(this.start(entry));
      if (entry.task.suspect) break;
    }
    return taken;
  }

  setBackoff(key: unknown, isBackingOff: boolean): void {
    const { limits } = this;
    if (isBackingOff) limits.backingOff.add(key);
    else limits.backingOff.delete(key);
    if (key !== NO_KEY) return limits.update(limits.groupOf(key));
    for (const { group } of this.entries.values()) if (group.key === NO_KEY) limits.update(group);
  }

  awaitsKey(key: unknown): boolean {
    return this.limits.groups.get(key)?.first !== undefined;
  }

  settled(tasks: readonly Task[]): void {
    for (const { id } of tasks) {
      const entry = this.entries.get(id);
      if (entry) this.forget(entry);
    }
  }

  skip({ seq }: Task): void {
    this.resultSlots?.remove(seq);
  }

  remove(task: Task): boolean {
    const entry = this.entries.get(task.id);
    if (!entry?.isWaiting) return false;
    this.size--;
    if (this.cost(entry) === 0) this.returned--;
    this.resultSlots?.remove(task.seq);
    this.forget(entry);
    return true;
  }

  clear(): Task[] {
    return [...this.entries.values()].map(({ task }) => task).filter((task) => this.remove(task));
  }

  addReady(entry: Entry): void {
    const { task, holdsKey } = entry;
    // With `fair`, a task joins the back of the queue when its key becomes available, which serves the keys
    // round-robin.
    const movesToBack = this.rules.fair && !holdsKey;
    if (movesToBack) entry.turn = this.turns++;
    if (!this.resultSlots) entry.rank = task.priority * LEVEL_MS - (movesToBack ? this.context.now : task.queuedAt);
    if (entry.isReturned) return this.returnedCandidates.push(entry);
    this.candidates.push(entry);
  }

  withdraw(entry: Entry): void {
    (entry.isReturned ? this.returnedCandidates : this.candidates).removeAt(entry.queueIndex);
  }

  private next(fresh: number): Entry | undefined {
    const first = this.candidates.peek();
    const again = this.returnedCandidates.peek();
    return !first || this.cost(first) > fresh || (again && byRank(again, first)) ? again : first;
  }

  /** Returns how many additional slots in the result buffer a task needs. */
  private cost({ task, isReturned }: Entry): number {
    return this.resultSlots ? this.resultSlots.cost(task.seq) : Number(!isReturned);
  }

  private start(entry: Entry): Task {
    this.size--;
    // The task takes one slot with it. The others are reserved for the tasks that it overtakes.
    this.returned += this.cost(entry) - 1;
    this.resultSlots?.take(entry.task.seq);
    // A task that is passed over makes no attempt, so it does not count against a rate.
    this.limits.start(entry, entry.task === this.context.deferredRetry ? undefined : this.context.sendTime);
    return entry.task;
  }

  private forget(entry: Entry): void {
    this.limits.release(entry);
    this.entries.delete(entry.task.id);
  }
}
