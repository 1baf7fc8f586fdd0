import type { Marks, SharedOutcome, Task, WorkerId } from '../../base/contract/task.js';
import type { QueueKind, Routing, TaskQueue, WorkerChoice } from '../../base/contract/task-queue.js';
import { LEVEL_MS, NO_KEY } from '../../base/task-marks.js';
import type { PlanControl } from '../../pool/extension.js';
import { AffinityIndex } from './affinity-index.js';
import type { DuplicateQueue } from './duplicates.js';
import { byArrival, byRank, type Entry, entryHeap } from './entry.js';
import { KeyLimits, type Offers } from './key-limits.js';
import { ResultSlots } from './ordered-result-slots.js';
import type { Router } from './router.js';

/** The rules of a stream that has only `key`. */
const ONE_PER_KEY: Routing = { concurrency: 1, rate: undefined, fair: false, patience: 0 };

/**
 * The queue of a feed with `key`, `affinity` or `id`. A task waits in the line of its key, is offered when the limits
 * allow it, and is taken by rank or by affinity. A duplicate stays here until its leader has an outcome.
 */
export class RoutingQueue implements TaskQueue, Offers, DuplicateQueue {
  size = 0;
  returned = 0;
  readonly followsRoom: boolean;
  private readonly solver: string | undefined;
  private readonly router: Router;
  private readonly plan: PlanControl;
  private readonly entries = new Map<number, Entry>();
  private readonly limits: KeyLimits;
  private readonly offered = entryHeap(byRank);
  private readonly offeredAgain = entryHeap(byRank);
  private readonly answered = entryHeap(byArrival);
  private readonly outcomes = new Map<number, SharedOutcome>();
  private readonly places: ResultSlots | undefined;
  private readonly routing: Routing;
  /** Holds the tasks of `offered`, from the first task that has an affinity. */
  private index: AffinityIndex | undefined;
  /** Set while all tasks wait for busy workers: when the first of them has waited long enough. */
  private passesUntil: number | undefined;
  private turns = 0;

  constructor({ routing, ordered }: QueueKind, solver: string | undefined, router: Router, plan: PlanControl) {
    this.solver = solver;
    this.router = router;
    this.plan = plan;
    this.followsRoom = routing !== undefined;
    this.routing = routing ?? ONE_PER_KEY;
    this.limits = new KeyLimits(this.routing, this);
    this.places = ordered ? new ResultSlots() : undefined;
  }

  get ready(): number {
    return this.passesUntil === undefined ? this.limits.ready : 0;
  }

  get choosesWorker(): boolean {
    return this.index !== undefined;
  }

  /** Tasks may not wait in a worker: a rate counts from when they are handed out, and patience is kept here. */
  get startsAtOnce(): boolean {
    return this.choosesWorker || this.routing.rate !== undefined;
  }

  /** When `advance` may let a waiting task go; `Infinity` if none waits for a time. */
  get wakeAt(): number {
    return Math.min(this.limits.wakeAt, this.passesUntil ?? Number.POSITIVE_INFINITY);
  }

  /** Catches up with the time of the router, and with workers that may have become free. */
  advance(): void {
    this.passesUntil = undefined;
    this.limits.expire(this.router.moment.at);
  }

  peek(fresh: number): Task | undefined {
    return this.next(fresh)?.task;
  }

  push(task: Task, { affinity, id }: Partial<Marks> = {}): void {
    const entry: Entry = {
      task,
      line: this.limits.lineOf(task.key),
      affinity,
      state: 'waiting',
      holdsKey: false,
      isReturned: false,
      rank: 0,
      turn: task.id,
      passedAt: undefined,
      place: -1,
      indexPlace: -1,
    };
    if (affinity !== undefined && !this.index) {
      this.index = new AffinityIndex(this.router.history, this.router.free, this.routing.patience);
      for (let at = 0; at < this.offered.size; at++) this.index.add(this.offered.at(at) as Entry);
    }
    if (id !== undefined)
      this.router.duplicates.add(task, this.solver === undefined ? id : JSON.stringify([this.solver, id]), this);
    this.entries.set(task.id, entry);
    this.size++;
    this.limits.add(entry);
  }

  putBack(tasks: readonly Task[]): void {
    for (const task of tasks) {
      const entry = this.entries.get(task.id) as Entry;
      entry.isReturned = !this.places;
      this.size++;
      this.returned++;
      this.limits.add(entry);
    }
  }

  take(count: number, fresh: number): Task[] {
    const taken: Task[] = [];
    let room = fresh;
    while (taken.length < count) {
      const entry = this.next(room);
      if (!entry || (entry.task.suspect && taken.length > 0)) break;
      room -= this.cost(entry);
      taken.push(this.start(entry));
      if (entry.task.suspect) break;
    }
    return taken;
  }

  /** Chooses by affinity. If all tasks wait for busy workers, nothing is ready until `advance`. */
  takeFor({ label, loadLimit, fresh, inTurn }: WorkerChoice): readonly [Task, WorkerId] | undefined {
    const { history, free, passing } = this.router;
    this.router.trackWorkers(this.plan);
    const takers = { first: free.first(label) as WorkerId, has: (id: WorkerId) => free.suits(id, label, loadLimit) };
    const index = this.index as AffinityIndex;
    const next = this.next(fresh) as Entry;
    const fits = (entry: Entry): boolean => !entry.task.suspect && this.cost(entry) <= fresh;
    const mayWait = !inTurn && !next.holdsKey;
    const choice = mayWait
      ? index.choose(next, takers, this.router.moment.at, fits, this.next(0))
      : index.place(next, takers);
    if (typeof choice === 'number') {
      this.passesUntil = choice;
      passing.add(next.task.feed);
      return undefined;
    }
    const [entry, worker] = choice;
    free.note(history.ownerOf(entry.affinity));
    history.record(worker, entry.affinity);
    return [this.start(entry), worker];
  }

  /** Takes a duplicate whose leader has its outcome, if it needs at most `fresh` new places among the results. */
  takeAnswered(fresh: number): readonly [Task, SharedOutcome] | undefined {
    const entry = this.answered.peek();
    if (!entry || this.cost(entry) > fresh) return undefined;
    const { task } = entry;
    const outcome = this.outcomes.get(task.id) as SharedOutcome;
    this.takePlace(entry);
    this.forget(entry);
    return [task, outcome];
  }

  rest(key: unknown, isResting: boolean): void {
    const { limits } = this;
    if (isResting) limits.resting.add(key);
    else limits.resting.delete(key);
    if (key !== NO_KEY) return limits.update(limits.lineOf(key));
    for (const { line } of this.entries.values()) if (line.key === NO_KEY) limits.update(line);
  }

  settled(tasks: readonly Task[]): void {
    for (const { id } of tasks) {
      const entry = this.entries.get(id);
      if (entry) this.forget(entry);
    }
  }

  skip({ seq }: Task): void {
    this.places?.remove(seq);
  }

  remove(task: Task): boolean {
    const entry = this.entries.get(task.id);
    if (!entry || entry.state === 'out') return false;
    this.size--;
    if (this.cost(entry) === 0) this.returned--;
    this.places?.remove(task.seq);
    this.forget(entry);
    return true;
  }

  clear(): Task[] {
    return [...this.entries.values()].map(({ task }) => task).filter((task) => this.remove(task));
  }

  offer(entry: Entry): void {
    const { task, holdsKey } = entry;
    // To be fair, a task counts as arrived when its key is ready for it: behind the first tasks of all other keys.
    const goesLast = this.routing.fair && !holdsKey;
    if (goesLast) entry.turn = this.turns++;
    if (!this.places) entry.rank = task.priority * LEVEL_MS - (goesLast ? this.plan.state.now : task.queuedAt);
    if (entry.isReturned) return this.offeredAgain.push(entry);
    this.offered.push(entry);
    this.index?.add(entry);
  }

  withdraw(entry: Entry): void {
    (entry.isReturned ? this.offeredAgain : this.offered).removeAt(entry.place);
    if (!entry.isReturned) this.index?.remove(entry);
  }

  hasLeader({ task }: Entry): boolean {
    return this.router.duplicates.hasLeader(task);
  }

  leaderChanged(task: Task): void {
    const entry = this.touch(task);
    if (entry?.state === 'following') this.limits.add(entry);
    else if (entry) this.limits.update(entry.line);
  }

  answer(task: Task, outcome: SharedOutcome): void {
    const entry = this.touch(task);
    if (!entry) return;
    this.limits.release(entry);
    entry.state = 'answered';
    this.answered.push(entry);
    this.outcomes.set(task.id, outcome);
  }

  /** Returns the entry of a queued task that is about to change, and tells the plan. */
  private touch(task: Task): Entry | undefined {
    const entry = this.entries.get(task.id);
    if (!entry || entry.state === 'out') return undefined;
    this.plan.touch(task.feed);
    this.router.passing.delete(task.feed);
    this.passesUntil = undefined;
    return entry;
  }

  private next(fresh: number): Entry | undefined {
    const first = this.offered.peek();
    const again = this.offeredAgain.peek();
    return !first || this.cost(first) > fresh || (again && byRank(again, first)) ? again : first;
  }

  /** Returns how many new places among the results a task needs. */
  private cost({ task, isReturned }: Entry): number {
    return this.places ? this.places.cost(task.seq) : Number(!isReturned);
  }

  private takePlace(entry: Entry): void {
    this.size--;
    // The task leaves with one place. The others belong to the tasks that it overtakes.
    this.returned += this.cost(entry) - 1;
    this.places?.take(entry.task.seq);
  }

  private start(entry: Entry): Task {
    this.takePlace(entry);
    // A task that is parked makes no attempt, so it does not count against a rate.
    this.limits.start(entry, this.plan.parks(entry.task) ? undefined : this.router.moment);
    this.router.duplicates.lead(entry.task);
    return entry.task;
  }

  private forget(entry: Entry): void {
    if (this.outcomes.delete(entry.task.id)) this.answered.removeAt(entry.place);
    this.limits.release(entry);
    this.entries.delete(entry.task.id);
  }
}
