import type { SharedOutcome, Task } from '../../../base/contract/task.js';
import { NO_KEY } from '../../../base/task-marks.js';
import type { Dispatcher } from '../../../pool/extension.js';
import type { Permit } from './claim-shard.js';
import { type Permits, resourceOf } from './permits.js';
import { SharedIds } from './shared-ids.js';

/** Whether a key means the same in every process. */
export const isPortable = (key: unknown): boolean => Object(key) !== key && typeof key !== 'symbol';

const isHeld = (permit: Permit | undefined): boolean => permit?.state === 'granted' || permit?.state === 'used';

/**
 * The permits that a task needs for itself: first for its id, then for its key. While it waits for one it is parked, so
 * that the tasks behind it can go.
 */
export class TaskPermits {
  readonly ids: SharedIds | undefined;
  /** Permits of parked tasks that the next write may grant. */
  readonly undecided: Set<Permit> = new Set();
  private readonly permits: Permits;
  private readonly dispatcher: Dispatcher;
  private readonly hasKeys: boolean;
  private readonly keys = new Map<Task, Permit>();
  private readonly parked = new Map<Permit, Task>();
  private readonly awaited = new Map<Task, Permit>();
  /** Permits that were granted to tasks in the queue: since the last sweep, and before. */
  private fresh = new Set<Permit>();
  private stale = new Set<Permit>();

  constructor(permits: Permits, dispatcher: Dispatcher, hasKeys: boolean, hasIds: boolean) {
    this.permits = permits;
    this.dispatcher = dispatcher;
    this.hasKeys = hasKeys;
    const share = (leader: Task | undefined, task: Task, outcome: SharedOutcome): void =>
      dispatcher.together(() => {
        if (leader) this.cancel(leader);
        dispatcher.apply({ type: 'outcome-shared', task, outcome });
      });
    this.ids = hasIds ? new SharedIds(permits, share, dispatcher.serializer) : undefined;
  }

  /** Whether the next tasks of a feed may need any. */
  concern(head: Task, isRouted: boolean): boolean {
    return (this.hasKeys && (head.key !== NO_KEY || isRouted)) || (!!this.ids?.size && isRouted);
  }

  areMissing(task: Task): boolean {
    return this.missingId(task) !== undefined || (this.hasKeys && isPortable(task.key) && !isHeld(this.keys.get(task)));
  }

  park(task: Task): void {
    const id = this.missingId(task);
    // Nobody waits for an id with a key in hand, so there is no deadlock.
    if (id !== undefined) this.releaseKey(task);
    const permit = id === undefined ? this.askForKey(task) : (this.ids as SharedIds).ask(id);
    if (permit.state === 'asked') this.undecided.add(permit);
    this.parked.set(permit, task);
    this.awaited.set(task, permit);
    // No write will decide it, but the slot that it did not take must be offered again.
    if (permit.state !== 'asked') this.dispatcher.apply({ type: 'woken' });
  }

  /** Uses the permits of a task. Returns that of its key, which is for one attempt. */
  use(task: Task): Permit[] {
    const id = this.ids?.resourceFor(task);
    const key = this.keys.get(task);
    if (id !== undefined) this.permits.use(this.ids?.permitOf(id) as Permit);
    if (!key) return [];
    this.keys.delete(task);
    this.permits.use(key);
    return [key];
  }

  decided(permit: Permit): void {
    this.undecided.delete(permit);
    if (permit.state !== 'granted') return;
    const task = this.parked.get(permit);
    this.fresh.add(permit);
    if (task) this.putBack(task);
    else this.ids?.release(permit.claim.resource);
  }

  /** Stops waiting for a task that will not be executed here. */
  cancel(task: Task): void {
    this.putBack(task);
    this.releaseKey(task);
  }

  /** Gives back what has lain unused since the last sweep, if others wait: this pool may be paused, or lack a host. */
  sweep(mayKeep: boolean): void {
    const unused = [...this.stale].filter(({ state }) => state === 'granted');
    const wanted = new Set(mayKeep ? [] : unused.filter((permit) => this.permits.isContended(permit)));
    for (const [task, permit] of this.keys) if (wanted.has(permit)) this.releaseKey(task);
    const inLine = new Set([...this.awaited.keys()].map((task) => this.ids?.resourceFor(task)));
    for (const { claim } of wanted) if (!inLine.has(claim.resource)) this.ids?.release(claim.resource);
    this.stale = new Set([...unused, ...this.fresh]);
    this.fresh = new Set();
  }

  private missingId(task: Task): string | undefined {
    const id = this.ids?.resourceFor(task);
    return id === undefined || isHeld(this.ids?.permitOf(id)) ? undefined : id;
  }

  private askForKey(task: Task): Permit {
    const permit = this.keys.get(task) ?? this.permits.ask(resourceOf('key', `${typeof task.key} ${task.key}`));
    this.keys.set(task, permit);
    return permit;
  }

  private releaseKey(task: Task): void {
    const permit = this.keys.get(task);
    this.keys.delete(task);
    if (permit) this.permits.release(permit);
  }

  private putBack(task: Task): void {
    const permit = this.awaited.get(task);
    if (!permit) return;
    this.awaited.delete(task);
    this.parked.delete(permit);
    this.undecided.delete(permit);
    this.dispatcher.apply({ type: 'retries-due', tasks: [task] });
  }
}
