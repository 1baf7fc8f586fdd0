import type { LeaseId, Task, WorkerId } from '../../base/contract/task.js';
import type { TaskQueue } from '../../base/contract/task-queue.js';
import type {
  AssignControl,
  Assigner,
  FeedConfig,
  FeedView,
  JointLease,
  PlanControl,
  PlanEvent,
  Policy,
  WorkerView,
} from '../../pool/extension.js';
import { Regroup, type Search } from './waiting-windows.js';
import { queueOf, WindowLane } from './window-lane.js';
import { WindowQueue } from './window-queue.js';

/** One bad task among 65,536 takes so many splits in a row. More than that look like an outage. */
const MAX_QUICK_SPLITS = 16;
/** Time in ms between the further splits of one window, until a part succeeds. */
const SLOW_SPLIT_MS = 10;

/** A window that a worker has and has not answered. */
interface LeasedWindow extends JointLease {
  /** It may have crashed a worker before. */
  readonly isSuspect: boolean;
  /** Set if it is a window that has failed before, or a part of one. */
  readonly search: Search | undefined;
}

/** The policy behind the option `window`. It hands out windows, each to a worker that can begin it at once. */
export class WindowPolicy implements Policy, Assigner {
  readonly assigner: Assigner = this;
  /** Workers without a window have no entry. */
  readonly held: Map<WorkerId, readonly LeasedWindow[]> = new Map();
  /** The lane of the feeds without a label. */
  readonly common: WindowLane;
  private readonly labelled = new Map<string, WindowLane>();

  constructor({ size, withinMs }: { readonly size: number; readonly withinMs: number }) {
    this.common = new WindowLane(undefined, size, withinMs);
  }

  queue(queue: TaskQueue, { label }: FeedConfig, { state }: PlanControl): TaskQueue {
    return new WindowQueue(queue, this.laneOf(state.lanes && label).waiting);
  }

  handle(event: PlanEvent, plan: AssignControl): boolean {
    const { workers } = plan.state;
    const worker = 'worker' in event ? workers.get(event.worker) : undefined;
    if (!worker) return false;
    const held = this.jointLeases(worker.id);
    if (event.type === 'timed-out' || event.type === 'window-failed') {
      const window = sharedWindow(held, event.type === 'timed-out' ? event.lease : event.first);
      if (window) onFailed(plan, window, event);
      else plan.apply(event);
    } else if (event.type === 'worker-lost') onLost(plan, worker, held, event);
    else plan.apply(event);
    if (event.type === 'answered' && (event.failures?.length ?? 0) < event.values.length) {
      const search = held.find(({ leases }) => leases[0] === event.leases)?.search;
      if (search) search.splits = 0;
    }
    const open = held.filter(({ leases }) => worker.openLeases[leases[0] - worker.firstOpenLease] !== undefined);
    if (open.length > 0 && workers.has(worker.id)) this.held.set(worker.id, open);
    else this.held.delete(worker.id);
    return true;
  }

  /** Returns when to check again, if a window waits for its time or for the rate. */
  assign(plan: AssignControl): number | undefined {
    const { paused, lanes } = plan.state;
    let recheckAt: number | undefined;
    for (const label of paused ? [] : [...(lanes?.keys() ?? [undefined])]) {
      const at = this.serveFreeWorkers(plan, this.laneOf(label));
      if (at !== undefined) recheckAt = Math.min(at, recheckAt ?? at);
    }
    this.reviewFeeds(plan);
    return recheckAt;
  }

  jointLeases(worker: WorkerId): readonly LeasedWindow[] {
    return this.held.get(worker) ?? [];
  }

  wantedSlots(ready: number, allowed: number): number {
    const { all, size } = this.common.waiting;
    let slots = Math.min(all.size + Math.ceil(ready / size), Math.ceil(allowed / size));
    for (const { length } of this.held.values()) slots += length;
    return slots;
  }

  private laneOf(label: string | undefined): WindowLane {
    if (label === undefined) return this.common;
    const { size, withinMs } = this.common.waiting;
    if (!this.labelled.has(label)) this.labelled.set(label, new WindowLane(label, size, withinMs));
    return this.labelled.get(label) as WindowLane;
  }

  private serveFreeWorkers(plan: AssignControl, lane: WindowLane): number | undefined {
    const { concurrency, totals } = plan.state;
    const isFree = ({ id }: WorkerView): boolean => this.jointLeases(id).length < concurrency;
    for (let free = plan.findWorker(lane.label, isFree); free; free = plan.findWorker(lane.label, isFree)) {
      lane.fill(plan);
      this.reviewFeeds(plan);
      const window = lane.next(plan);
      if (!window) return lane.waiting.oldest?.dueAt;
      const all = [...window.tasks];
      const worker = plan.steer(free, all);
      if (!worker) continue;
      const cuts = plan.state.policies.map((policy) => policy.cutWindow?.(worker, all) ?? all.length);
      const tasks = all.slice(0, Math.min(worker.remainingTasks, ...cuts));
      if (tasks.length === 0) return undefined;
      if (tasks.length > plan.rate.remaining) return plan.rate.nextAt;
      const isSuspect = (tasks[0] as Task).suspect;
      if ((isSuspect && worker.unanswered > 0) || plan.allowance(worker) === 0) return undefined;
      const { leases } = plan.lease(worker.id, tasks);
      const { retries, search } = window.group instanceof Regroup ? window.group : ({} as Partial<Regroup>);
      this.held.set(worker.id, [...this.jointLeases(worker.id), { leases, isSuspect, retries, search }]);
    }
    // An elastic crew may have no worker, and starts none until the rate allows a task.
    return totals.queued > 0 && plan.rate.remaining === 0 ? plan.rate.nextAt : undefined;
  }

  /** Updates the ranks of the feeds that have changed, and which of them are stalled. */
  private reviewFeeds(plan: AssignControl): void {
    plan.rank((feed) => this.common.canStage(plan, feed));
    const { feeds } = plan.state.changed;
    for (const feed of feeds) this.laneOf(feed.lane?.label).review(feed);
  }
}

/** Returns the window that begins with this lease, if it has several tasks. */
const sharedWindow = (held: readonly LeasedWindow[], first: LeaseId): LeasedWindow | undefined =>
  held.find(({ leases }) => leases[0] === first && leases.length > 1);

const feedOf = ({ state }: PlanControl, task: Task): FeedView => state.feeds.get(task.feed) as FeedView;

function regroup(plan: PlanControl, tasks: readonly Task[], group: Regroup): void {
  for (const task of tasks) queueOf(feedOf(plan, task)).groups.set(task, group);
}

/**
 * Runs a failed window again as it was, as far as the retry rules of its tasks allow. After that it is halved, because
 * nobody knows which task is bad. Only a task that fails alone loses an attempt.
 */
function onFailed(
  plan: AssignControl,
  window: LeasedWindow,
  event: PlanEvent & { type: 'window-failed' | 'timed-out' },
): void {
  const { now } = plan.state;
  const { retries = 0, search = { splits: 0, dueAt: 0 } } = window;
  const runAgain = (part: readonly Task[], retried: number, at: number): void => {
    regroup(plan, part, new Regroup(false, retried, search));
    plan.requeue(part, at);
  };
  const tasks = plan.release(window, event);
  const retried = tasks.filter((task) => event.retries?.has(task));
  const delay = retried.reduce((longest, task) => Math.max(longest, event.retries?.get(task) ?? 0), 0);
  runAgain(retried, retries + 1, now + delay);
  const others = tasks.filter((task) => !event.retries?.has(task));
  if (others.length === 0) return;
  search.dueAt = ++search.splits > MAX_QUICK_SPLITS ? Math.max(now, search.dueAt) + SLOW_SPLIT_MS : now;
  runAgain(others.splice(0, Math.ceil(others.length / 2)), retries, search.dueAt);
  runAgain(others, retries, search.dueAt);
}

/**
 * Blames all tasks of the windows that were running. Such a window runs again as it was, and after a second loss one by
 * one. So it does at once if a task has only one attempt left, which it must not lose because of another task.
 */
function onLost(
  plan: AssignControl,
  worker: WorkerView,
  held: readonly LeasedWindow[],
  event: PlanEvent & { type: 'worker-lost' },
): void {
  const { running } = event;
  const blamed = running ? held.filter(({ leases }) => running.includes(leases[0])) : held;
  const isKnown = running !== undefined || held.length === 1;
  plan.apply({ ...event, running: isKnown ? blamed.flatMap(({ leases }) => leases) : undefined });
  const attemptsLeft = (task: Task): number => (task.maxAttempts ?? feedOf(plan, task).maxAttempts) - task.losses;
  for (const window of held) {
    const suspects = plan.tasksOf(worker, window).filter((task) => task.suspect && attemptsLeft(task) > 0);
    regroup(plan, suspects, new Regroup(window.isSuspect || suspects.some((task) => attemptsLeft(task) === 1)));
  }
}
