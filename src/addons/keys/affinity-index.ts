import { Heap } from '../../base/collections/heap.js';
import type { WorkerId } from '../../base/contract/task.js';
import type { AffinityHistory } from './affinity-history.js';
import { byRank, type Entry, setPlace } from './entry.js';

/** The tasks of one affinity key that could start. Never empty. */
interface Group {
  readonly entries: Heap<Entry>;
  /** The worker under which the group is filed. Another worker may have had the key since. */
  owner: WorkerId | undefined;
  place: number;
}

/** A task, and the worker that is to get it. */
export type Choice = readonly [Entry, WorkerId];

const firstOf = (group: Group): Entry => group.entries.peek() as Entry;
const byFirst = (a: Group, b: Group): boolean => byRank(firstOf(a), firstOf(b));
const better = (a: Entry | undefined, b: Entry | undefined): Entry | undefined => (!a || (b && byRank(b, a)) ? b : a);

function setIndexPlace(entry: Entry, at: number): void {
  entry.indexPlace = at;
}

/**
 * Matches the tasks that could start with free workers. A task waits a limited time for the worker that has its data:
 * delay scheduling (Zaharia et al., EuroSys 2010).
 */
export class AffinityIndex {
  private readonly groups = new Map<unknown, Group>();
  private readonly byOwner = new Map<WorkerId | undefined, Heap<Group>>();
  private readonly history: AffinityHistory;
  private readonly patience: number;

  constructor(history: AffinityHistory, patience: number) {
    this.history = history;
    this.patience = patience;
  }

  add(entry: Entry): void {
    const known = this.groups.get(entry.affinity);
    const group = known ?? { entries: new Heap(byRank, setIndexPlace), owner: undefined, place: -1 };
    if (known) this.detach(group);
    else this.groups.set(entry.affinity, group);
    group.entries.push(entry);
    this.attach(group);
  }

  remove(entry: Entry): void {
    const group = this.groups.get(entry.affinity) as Group;
    this.detach(group);
    group.entries.removeAt(entry.indexPlace);
    if (group.entries.size > 0) this.attach(group);
    else this.groups.delete(entry.affinity);
  }

  /** Chooses the best of the free workers for a task that may not wait. */
  place(entry: Entry, free: readonly WorkerId[]): Choice {
    const owner = this.history.ownerOf(entry.affinity);
    return [entry, free.find((worker) => worker === owner) ?? (free[0] as WorkerId)];
  }

  /**
   * Chooses a task for one of the free workers. If all tasks wait for busy workers, returns when the first of them has
   * waited long enough.
   *
   * @param next - the task whose turn it is. Others may overtake it, for `patience` ms.
   * @param fits - whether there is room for the result of a task
   * @param returned - the task whose turn it is once running tasks have taken the last room
   */
  choose(
    next: Entry,
    free: readonly WorkerId[],
    now: number,
    fits: (entry: Entry) => boolean,
    returned: Entry | undefined,
  ): Choice | number {
    next.passedAt ??= now;
    if (next.passedAt + this.patience <= now) return this.place(next, free);
    this.followOwners();
    const candidate = (group: Group | undefined) => (group && fits(firstOf(group)) ? firstOf(group) : undefined);
    const unowned = candidate(this.byOwner.get(undefined)?.peek());
    for (const worker of free) {
      const own = better(candidate(this.byOwner.get(worker)?.peek()), unowned);
      const latest = this.history.latestOf(worker);
      const warm = latest === undefined ? undefined : candidate(this.groups.get(latest));
      const entry = warm && warm.task.priority >= (own ?? warm).task.priority ? warm : own;
      if (entry) return [entry, worker];
    }
    let oldest = returned && fits(returned) && returned.task.queuedAt < next.task.queuedAt ? returned : next;
    for (const groups of this.byOwner.values()) {
      const entry = candidate(groups.peek());
      if (entry && entry.task.queuedAt < oldest.task.queuedAt) oldest = entry;
    }
    const dueAt = oldest.task.queuedAt + this.patience;
    return dueAt <= now ? this.place(oldest, free) : dueAt;
  }

  /** Files groups anew until the first group of each worker is really its own. */
  private followOwners(): void {
    for (const [owner, groups] of this.byOwner) {
      for (let group = groups.peek(); group && this.ownerOf(group) !== owner; group = groups.peek()) {
        this.detach(group);
        this.attach(group);
      }
    }
  }

  private ownerOf(group: Group): WorkerId | undefined {
    return this.history.ownerOf(firstOf(group).affinity);
  }

  private attach(group: Group): void {
    group.owner = this.ownerOf(group);
    const groups = this.byOwner.get(group.owner) ?? new Heap<Group>(byFirst, setPlace);
    groups.push(group);
    this.byOwner.set(group.owner, groups);
  }

  private detach({ owner, place }: Group): void {
    const groups = this.byOwner.get(owner) as Heap<Group>;
    groups.removeAt(place);
    if (groups.size === 0) this.byOwner.delete(owner);
  }
}
