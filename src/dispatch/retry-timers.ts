import type { SchedulerLike } from 'rxjs';
import { Heap } from '../base/collections/heap.js';
import type { Task } from '../base/contract/task.js';
import { WakeUp } from './deadline-timer.js';

/** Maximum number of due tasks to report at once. The rest follow in later turns of the event loop. */
const MAX_DUE_TASKS = 1000;

interface PendingRetry {
  readonly task: Task;
  readonly until: number;
  place: number;
}

/** Holds the tasks that wait for the time of their next attempt, with one timer for all of them. */
export class RetryTimers {
  /** By task id. */
  private readonly pending = new Map<number, PendingRetry>();
  private readonly order = new Heap<PendingRetry>(
    (a, b) => a.until < b.until || (a.until === b.until && a.task.id < b.task.id),
    (wait, at) => {
      wait.place = at;
    },
  );
  private readonly clock: SchedulerLike;
  private readonly due: (tasks: readonly Task[]) => void;
  private readonly timer: WakeUp;
  private wakesAt: number | undefined;

  constructor(clock: SchedulerLike, due: (tasks: readonly Task[]) => void) {
    this.clock = clock;
    this.due = due;
    this.timer = new WakeUp(clock, () => this.wake());
  }

  wait(task: Task, ms: number): void {
    if (ms === 0) return this.due([task]);
    const wait = { task, until: this.clock.now() + ms, place: -1 };
    this.pending.set(task.id, wait);
    this.order.push(wait);
    this.updateTimer();
  }

  forget(task: Task): void {
    const wait = this.pending.get(task.id);
    if (!wait) return;
    this.pending.delete(task.id);
    this.order.removeAt(wait.place);
    this.updateTimer();
  }

  private wake(): void {
    // A timer may fire slightly early.
    const now = Math.max(this.clock.now(), this.wakesAt ?? 0);
    this.wakesAt = undefined;
    const tasks: Task[] = [];
    for (
      let first = this.order.peek();
      first && first.until <= now && tasks.length < MAX_DUE_TASKS;
      first = this.order.peek()
    ) {
      this.order.pop();
      this.pending.delete(first.task.id);
      tasks.push(first.task);
    }
    this.updateTimer();
    if (tasks.length > 0) this.due(tasks);
  }

  private updateTimer(): void {
    const at = this.order.peek()?.until;
    if (at === this.wakesAt) return;
    this.wakesAt = at;
    this.timer.set(at);
  }
}
