import { ArrayQueue } from '../../base/collections/array-queue.js';
import { NO_KEY } from '../../base/task-attributes.js';
import type { KeyRules, SendTime } from '../../base/types/task-queue.js';
import { byArrival, type Entry, entryHeap, type KeyGroup } from './keyed-entry.js';

/** Receives the first task of each key, for as long as the limits let it start. */
export interface ReadyQueue {
  addReady(entry: Entry): void;
  withdraw(entry: Entry): void;
}

/**
 * Keeps each key within its concurrency and its rate. Only the first task of a key is ready, so tasks of one key start
 * in order, and a key with many tasks weighs as much as any other.
 */
export class KeyLimits {
  /** Number of waiting tasks that the limits would let start now. */
  ready = 0;
  /** Keys whose tasks may not start. After changing this set, call `update` for the affected groups. */
  readonly backingOff: Set<unknown> = new Set();
  private throttled = 0;
  readonly groups: Map<unknown, KeyGroup> = new Map();
  /** The attempts that count against a rate, oldest first: their keys, and their times. */
  private readonly started = new ArrayQueue<KeyGroup>();
  private readonly startedAt = new ArrayQueue<SendTime>();
  private readonly rules: KeyRules;
  private readonly readyQueue: ReadyQueue;

  constructor(rules: KeyRules, readyQueue: ReadyQueue) {
    this.rules = rules;
    this.readyQueue = readyQueue;
  }

  /** When a task that waits for its rate may be able to start; undefined if none waits. */
  get wakeAt(): number | undefined {
    return this.throttled > 0 ? this.nextExpiry() : undefined;
  }

  /** Returns the group for a new task. A task without a key has one to itself. */
  groupOf(key: unknown): KeyGroup {
    const known = this.groups.get(key);
    if (known) return known;
    const group = {
      key,
      first: undefined,
      rest: undefined,
      holders: 0,
      waitingHolders: 0,
      starts: 0,
      ready: 0,
      isThrottled: false,
    };
    if (key !== NO_KEY) this.groups.set(key, group);
    return group;
  }

  add(entry: Entry): void {
    const { group } = entry;
    let behind: Entry | undefined = entry;
    entry.isWaiting = true;
    if (entry.holdsKey) group.waitingHolders++;
    if (!group.first || byArrival(entry, group.first)) {
      this.setReady(group, 0);
      behind = group.first;
      group.first = entry;
    }
    if (behind) {
      group.rest ??= entryHeap(byArrival);
      group.rest.push(behind);
    }
    this.update(group);
  }

  /**
   * Takes a ready task out of its group. It holds its key until `release`. Without a `sendTime`, it does not count
   * against the rate.
   */
  start(entry: Entry, sendTime: SendTime | undefined): void {
    const { group } = entry;
    this.leave(entry);
    if (!entry.holdsKey) group.holders++;
    entry.holdsKey = true;
    entry.isWaiting = false;
    if (sendTime && this.rules.rate && group.key !== NO_KEY) {
      group.starts++;
      this.started.push(group);
      this.startedAt.push(sendTime);
      // The queue may not have been advanced in this round, so expire old attempts first.
      this.expire(sendTime.at);
    }
    this.update(group);
  }

  /** Takes a task out of its group if it waits there, and frees its key. */
  release(entry: Entry): void {
    const { isWaiting } = entry;
    if (!isWaiting && !entry.holdsKey) return;
    if (isWaiting) this.leave(entry);
    if (entry.holdsKey) entry.group.holders--;
    entry.holdsKey = false;
    this.update(entry.group);
  }

  /** Forgets the attempts whose period is over. */
  expire(now: number): void {
    while (this.nextExpiry() <= now) {
      this.startedAt.take();
      const group = this.started.take();
      group.starts--;
      this.update(group);
    }
  }

  /** Offers or withdraws the first task of a group, and forgets a key that is not in use. */
  update(group: KeyGroup): void {
    const { concurrency, rate } = this.rules;
    const waiting = group.first ? 1 + (group.rest?.size ?? 0) : 0;
    const allowed = rate ? rate.limit - group.starts : waiting;
    const isBackingOff = this.backingOff.size > 0 && this.backingOff.has(group.key);
    this.setReady(
      group,
      isBackingOff ? 0 : Math.min(waiting, allowed, concurrency - group.holders + group.waitingHolders),
    );
    const isThrottled = waiting > 0 && allowed === 0;
    this.throttled += Number(isThrottled) - Number(group.isThrottled);
    group.isThrottled = isThrottled;
    if (waiting + group.holders + group.starts === 0) this.groups.delete(group.key);
  }

  private nextExpiry(): number {
    return (this.startedAt.peek()?.at ?? Number.POSITIVE_INFINITY) + (this.rules.rate?.interval ?? 0);
  }

  private leave(entry: Entry): void {
    const { group } = entry;
    if (entry.holdsKey) group.waitingHolders--;
    if (entry === group.first) {
      this.setReady(group, 0);
      group.first = group.rest?.pop();
    } else group.rest?.removeAt(entry.queueIndex);
  }

  private setReady(group: KeyGroup, ready: number): void {
    if (group.ready === 0 && ready > 0) this.readyQueue.addReady(group.first as Entry);
    else if (group.ready > 0 && ready === 0) this.readyQueue.withdraw(group.first as Entry);
    this.ready += ready - group.ready;
    group.ready = ready;
  }
}
