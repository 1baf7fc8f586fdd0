import { ArrayQueue } from '../../base/collections/array-queue.js';
import type { KeyRules } from '../../base/contract/task-queue.js';
import { NO_KEY } from '../../base/task-marks.js';
import { byArrival, type Entry, entryHeap, type KeyLine } from './entry.js';

/** A time in ms. All attempts of one plan share it, and it moves on while they are sent. */
export interface Moment {
  at: number;
}

/** Receives the first task of each key, for as long as the limits let it start. */
export interface Offers {
  offer(entry: Entry): void;
  withdraw(entry: Entry): void;
  /** Whether another task with the same id was handed out. */
  hasLeader(entry: Entry): boolean;
}

/**
 * Keeps each key within its concurrency and its rate. Only the first task of a key is offered, so tasks of one key start
 * in order, and a key with many tasks weighs as much as any other.
 */
export class KeyLimits {
  /** Number of waiting tasks that the limits would let start now. */
  ready = 0;
  /** Keys of which no task may start. Whoever changes this must `update` their lines. */
  readonly resting: Set<unknown> = new Set();
  private throttled = 0;
  private readonly lines = new Map<unknown, KeyLine>();
  /** The attempts that count against a rate, oldest first: their keys, and their times. */
  private readonly started = new ArrayQueue<KeyLine>();
  private readonly startedAt = new ArrayQueue<Moment>();
  private readonly rules: KeyRules;
  private readonly offers: Offers;

  constructor(rules: KeyRules, offers: Offers) {
    this.rules = rules;
    this.offers = offers;
  }

  /** When a task that waits for its rate may be able to start; `Infinity` if none waits. */
  get wakeAt(): number {
    return this.throttled > 0 ? this.nextExpiry() : Number.POSITIVE_INFINITY;
  }

  /** Returns the line for a new task. A task without a key has one to itself. */
  lineOf(key: unknown): KeyLine {
    const known = this.lines.get(key);
    if (known) return known;
    const line = {
      key,
      first: undefined,
      rest: undefined,
      holders: 0,
      waitingHolders: 0,
      starts: 0,
      ready: 0,
      isThrottled: false,
    };
    if (key !== NO_KEY) this.lines.set(key, line);
    return line;
  }

  add(entry: Entry): void {
    const { line } = entry;
    let behind: Entry | undefined = entry;
    entry.state = 'waiting';
    if (entry.holdsKey) line.waitingHolders++;
    if (!line.first || byArrival(entry, line.first)) {
      this.setReady(line, 0);
      behind = line.first;
      line.first = entry;
    }
    if (behind) {
      line.rest ??= entryHeap(byArrival);
      line.rest.push(behind);
    }
    this.update(line);
  }

  /** Takes an offered task out of its line. It holds its key until `release`. Without a `moment`, it is no attempt. */
  start(entry: Entry, moment: Moment | undefined): void {
    const { line } = entry;
    this.hold(entry, 'out');
    if (moment && this.rules.rate && line.key !== NO_KEY) {
      line.starts++;
      this.started.push(line);
      this.startedAt.push(moment);
      // A feed can be served without having changed, and so without having caught up with the time.
      this.expire(moment.at);
    }
    this.update(line);
  }

  /** Takes a task out of its line if it waits there, and frees its key. */
  release(entry: Entry): void {
    const isWaiting = entry.state === 'waiting';
    if (!isWaiting && !entry.holdsKey) return;
    if (isWaiting) this.leave(entry);
    if (entry.holdsKey) entry.line.holders--;
    entry.holdsKey = false;
    this.update(entry.line);
  }

  /** Forgets the attempts whose period is over. */
  expire(now: number): void {
    while (this.nextExpiry() <= now) {
      this.startedAt.take();
      const line = this.started.take();
      line.starts--;
      this.update(line);
    }
  }

  /** Offers or withdraws the first task of a line, and forgets a key that is not in use. */
  update(line: KeyLine): void {
    const { concurrency, rate } = this.rules;
    // A duplicate holds its key like a running task, so that the next task of its key does not overtake it.
    while (line.first && (line.first.holdsKey || line.holders < concurrency) && this.offers.hasLeader(line.first)) {
      this.hold(line.first, 'following');
    }
    const waiting = line.first ? 1 + (line.rest?.size ?? 0) : 0;
    const allowed = rate ? rate.limit - line.starts : waiting;
    const isResting = this.resting.size > 0 && this.resting.has(line.key);
    this.setReady(line, isResting ? 0 : Math.min(waiting, allowed, concurrency - line.holders + line.waitingHolders));
    const isThrottled = waiting > 0 && allowed === 0;
    this.throttled += Number(isThrottled) - Number(line.isThrottled);
    line.isThrottled = isThrottled;
    if (waiting + line.holders + line.starts === 0) this.lines.delete(line.key);
  }

  private nextExpiry(): number {
    return (this.startedAt.peek()?.at ?? Number.POSITIVE_INFINITY) + (this.rules.rate?.perMs ?? 0);
  }

  private hold(entry: Entry, state: Entry['state']): void {
    this.leave(entry);
    if (!entry.holdsKey) entry.line.holders++;
    entry.holdsKey = true;
    entry.state = state;
  }

  private leave(entry: Entry): void {
    const { line } = entry;
    if (entry.holdsKey) line.waitingHolders--;
    if (entry === line.first) {
      this.setReady(line, 0);
      line.first = line.rest?.pop();
    } else line.rest?.removeAt(entry.place);
  }

  private setReady(line: KeyLine, ready: number): void {
    if (line.ready === 0 && ready > 0) this.offers.offer(line.first as Entry);
    else if (line.ready > 0 && ready === 0) this.offers.withdraw(line.first as Entry);
    this.ready += ready - line.ready;
    line.ready = ready;
  }
}
