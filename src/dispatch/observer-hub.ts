import type { FailedAttempt } from '../base/contract/outcome.js';
import type { ObservedLoss, Observer } from '../base/contract/pool-observer.js';
import type { Phase } from '../base/contract/pool-status.js';
import type { StreamId, Task, WorkerId } from '../base/contract/task.js';
import type { Command } from './plan/model/events-and-commands.js';
import type { FeedConfig } from './plan/model/plan-state.js';

/** Passes the events of a pool on to its observers. */
export class ObserverHub {
  private observers: readonly Observer[] = [];
  private readonly lost = new Set<WorkerId>();
  private readonly solvers = new Map<StreamId, string>();
  private readonly now: () => number;

  constructor(now: () => number) {
    this.now = now;
  }

  /** Adds an observer. Returns a function that removes it. */
  add(observer: Observer): () => void {
    observer.attached?.(this.solvers);
    this.observers = [...this.observers, observer];
    return () => {
      this.observers = this.observers.filter((each) => each !== observer);
    };
  }

  get wantsTimes(): boolean {
    return this.observers.some((each) => each.wantsTimes);
  }

  get doubter(): Observer | undefined {
    return this.observers.find((each) => each.doubt);
  }

  opened({ id, solver, maxUnsettled }: FeedConfig): void {
    if (solver !== undefined) this.solvers.set(id, solver);
    for (const each of this.observers) each.opened?.(id, maxUnsettled === 0);
  }

  called(feed: StreamId, index: number): void {
    for (const each of this.observers) each.called?.(feed, index);
  }

  carried(tasks: readonly Task[]): readonly unknown[] | undefined {
    for (const each of this.observers) {
      const carried = each.carried?.(tasks);
      if (carried) return carried;
    }
    return undefined;
  }

  /** Reports a command that is about to be executed. */
  command(command: Command): void {
    if (command.type === 'feed-over') this.solvers.delete(command.feed);
    if (this.observers.length === 0) return;
    const at = this.now();
    for (const each of this.observers) notifyObserver(each, command, at);
  }

  phase(phase: Phase): void {
    for (const each of this.observers) each.phase?.(phase);
  }

  workerReady(id: WorkerId): void {
    for (const each of this.observers) each.workerReady?.(id);
  }

  workerLost(id: WorkerId, loss: ObservedLoss): void {
    this.lost.add(id);
    for (const each of this.observers) each.workerLost?.(id, loss);
  }

  /** Reports that a worker has stopped, unless it was already reported as lost. */
  workerLeft(id: WorkerId): void {
    if (!this.lost.delete(id)) for (const each of this.observers) each.workerStopped?.(id);
  }
}

function notifyObserver(to: Observer, command: Command, at: number): void {
  switch (command.type) {
    case 'lease':
      return to.started?.(command.worker, command.tasks, at);
    case 'deliver':
      return to.done?.(command.worker, command.tasks, command.times, at);
    case 'ended': {
      const { task } = command;
      const worker = task.several?.worker ?? 0;
      return to.done?.(worker, [task], at - task.leasedAt, at);
    }
    case 'fail':
      return to.failed?.(command.task, command.last, at);
    case 'retry':
      return to.retried?.(command.task, command.task.history?.at(-1) as FailedAttempt, command.afterMs, at);
    case 'postponed':
      return to.retried?.(command.task, command.last, command.afterMs, at);
    case 'cancel':
      return to.cancelled?.(command.tasks, command.reason, at);
    case 'feed-over':
      return to.over?.(command.feed);
  }
}
