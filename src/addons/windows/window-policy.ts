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
import { Regroup } from './waiting-windows.js';
import { queueOf, WindowLane } from './window-lane.js';
import { WindowQueue } from './window-queue.js';

/** A window that a worker has and has not answered. */
interface LeasedWindow extends JointLease {
  /** It may have crashed a worker before. */
  readonly isSuspect: boolean;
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
      // Nobody knows which of its tasks is bad, so they run again one by one.
      if (window) regroup(plan, plan.requeue(window, event), true);
      else plan.apply(event);
    } else if (event.type === 'worker-lost') onLost(plan, worker, held, event);
    else plan.apply(event);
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
    for (let worker = plan.findWorker(lane.label, isFree); worker; worker = plan.findWorker(lane.label, isFree)) {
      lane.fill(plan);
      this.reviewFeeds(plan);
      const window = lane.next(plan);
      if (!window) return lane.waiting.oldest?.dueAt;
      const tasks = [...window.tasks].slice(0, worker.remainingTasks);
      if (tasks.length > plan.rate.remaining) return plan.rate.nextAt;
      const isSuspect = (tasks[0] as Task).suspect;
      if ((isSuspect && worker.unanswered > 0) || plan.allowance(worker) === 0) return undefined;
      const { leases } = plan.lease(worker.id, tasks);
      this.held.set(worker.id, [...this.jointLeases(worker.id), { leases, isSuspect }]);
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

function regroup(plan: PlanControl, tasks: readonly Task[], isOneByOne: boolean): void {
  const group = new Regroup(isOneByOne);
  for (const task of tasks) queueOf(feedOf(plan, task)).groups.set(task, group);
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
    regroup(plan, suspects, window.isSuspect || suspects.some((task) => attemptsLeft(task) === 1));
  }
}
