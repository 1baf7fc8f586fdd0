import { Heap } from '../../base/collections/heap.js';
import type { WorkerId } from '../../base/contract/task.js';
import type { AffinityHistory } from './affinity-history.js';
import { byRank, type Entry, setPlace } from './entry.js';
import type { FreeWorkers } from './free-workers.js';

/** The tasks of one affinity key that could start. Never empty. */
interface Group {
  readonly entries: Heap<Entry>;
  /** The worker under which the group is filed. Another worker may have had the key since. */
  owner: WorkerId | undefined;
  place: number;
  agePlace: number;
}

/** The workers that may get a task now. */
export interface Takers {
  /** The best one for a new key. */
  readonly first: WorkerId;
  has(worker: WorkerId): boolean;
}

/** A task, and the worker that is to get it. */
export type Choice = readonly [Entry, WorkerId];

const firstOf = (group: Group): Entry => group.entries.peek() as Entry;
const byFirst = (a: Group, b: Group): boolean => byRank(firstOf(a), firstOf(b));
const byAge = (a: Group, b: Group): boolean => firstOf(a).task.queuedAt < firstOf(b).task.queuedAt;
const better = (a: Entry | undefined, b: Entry | undefined): Entry | undefined => (!a || (b && byRank(b, a)) ? b : a);

function setIndexPlace(entry: Entry, at: number): void {
  entry.indexPlace = at;
}

function setAgePlace(group: Group, at: number): void {
  group.agePlace = at;
}

/**
 * Matches the tasks that could start with free workers. A task waits a limited time for the worker that has its data:
 * delay scheduling (Zaharia et al., EuroSys 2010). A choice looks only at the workers for which something has changed.
 */
export class AffinityIndex {
  private readonly groups = new Map<unknown, Group>();
  private readonly byOwner = new Map<WorkerId | undefined, Heap<Group>>();
  private readonly oldestFirst = new Heap<Group>(byAge, setAgePlace);
  /** Owners whose first group may not be their own any more. */
  private readonly doubtful = new Set<WorkerId | undefined>();
  /** Free workers that may have a task of their own. */
  private readonly promising = new Set<WorkerId>();
  /** The version of the free workers at the last choice. */
  private seen = -1;
  private readonly history: AffinityHistory;
  private readonly free: FreeWorkers;
  private readonly patience: number;

  constructor(history: AffinityHistory, free: FreeWorkers, patience: number) {
    this.free = free;
    this.history = history;
    this.patience = patience;
  }

  add(entry: Entry): void {
    const known = this.groups.get(entry.affinity);
    const group = known ?? { entries: new Heap(byRank, setIndexPlace), owner: undefined, place: -1, agePlace: -1 };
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
  place(entry: Entry, takers: Takers): Choice {
    this.followOwners();
    const owner = this.history.ownerOf(entry.affinity);
    return [entry, owner !== undefined && takers.has(owner) ? owner : takers.first];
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
    takers: Takers,
    now: number,
    fits: (entry: Entry) => boolean,
    returned: Entry | undefined,
  ): Choice | number {
    next.passedAt ??= now;
    if (next.passedAt + this.patience <= now) return this.place(next, takers);
    this.followOwners();
    const candidate = (group: Group | undefined) => (group && fits(firstOf(group)) ? firstOf(group) : undefined);
    const unowned = candidate(this.byOwner.get(undefined)?.peek());
    const entryFor = (worker: WorkerId): Entry | undefined => {
      const own = better(candidate(this.byOwner.get(worker)?.peek()), unowned);
      const warm = candidate(this.warmGroup(worker));
      return warm && warm.task.priority >= (own ?? warm).task.priority ? warm : own;
    };
    const forFirst = entryFor(takers.first);
    if (forFirst) return [forFirst, takers.first];
    for (const worker of this.promising) {
      if (!this.byOwner.has(worker) && !this.warmGroup(worker)) {
        this.promising.delete(worker);
        continue;
      }
      const entry = takers.has(worker) && entryFor(worker);
      if (entry) return [entry, worker];
    }
    let oldest = returned && fits(returned) && returned.task.queuedAt < next.task.queuedAt ? returned : next;
    const eldest = candidate(this.oldestFirst.peek());
    for (const entry of eldest ? [eldest] : [...this.byOwner.values()].map((groups) => candidate(groups.peek()))) {
      if (entry && entry.task.queuedAt < oldest.task.queuedAt) oldest = entry;
    }
    const dueAt = oldest.task.queuedAt + this.patience;
    return dueAt <= now ? this.place(oldest, takers) : dueAt;
  }

  /** Returns the tasks with the latest key of a worker. */
  private warmGroup(worker: WorkerId): Group | undefined {
    const latest = this.history.latestOf(worker);
    return latest === undefined ? undefined : this.groups.get(latest);
  }

  /** Catches up with the workers, and files groups anew until the first group of each worker is really its own. */
  private followOwners(): void {
    const { free, doubtful } = this;
    const changed = free.changedSince(this.seen);
    if (!changed) this.promising.clear();
    for (const worker of changed ?? [...this.byOwner.keys(), ...free.all]) {
      doubtful.add(worker);
      this.review(worker);
    }
    this.seen = free.version;
    for (const owner of doubtful.add(undefined)) {
      const groups = this.byOwner.get(owner);
      for (let group = groups?.peek(); group && this.ownerOf(group) !== owner; group = groups?.peek()) {
        this.detach(group);
        this.attach(group);
      }
      doubtful.delete(owner);
    }
  }

  private review(worker: WorkerId | undefined): void {
    if (worker === undefined) return;
    if (this.free.has(worker)) this.promising.add(worker);
    else this.promising.delete(worker);
  }

  private ownerOf(group: Group): WorkerId | undefined {
    return this.history.ownerOf(firstOf(group).affinity);
  }

  private attach(group: Group): void {
    group.owner = this.ownerOf(group);
    const groups = this.byOwner.get(group.owner) ?? new Heap<Group>(byFirst, setPlace);
    groups.push(group);
    this.byOwner.set(group.owner, groups);
    this.oldestFirst.push(group);
    this.review(group.owner);
    this.review(this.free.warmFor(firstOf(group).affinity));
  }

  private detach({ owner, place, agePlace }: Group): void {
    const groups = this.byOwner.get(owner) as Heap<Group>;
    groups.removeAt(place);
    this.oldestFirst.removeAt(agePlace);
    if (groups.size > 0) this.doubtful.add(owner);
    else this.byOwner.delete(owner);
  }
}
