import { DurationHistogram } from '../../base/collections/histogram.js';
import type { Observer } from '../../base/contract/pool-observer.js';
import type { PoolStatus } from '../../base/contract/pool-status.js';
import type { StreamId, Task } from '../../base/contract/task.js';

/** Number of tasks that are sampled from a batch. They are evenly spread, and each stands for its neighbours. */
const SAMPLES = 8;

/** Measures how long tasks wait and run. The cost of a batch does not depend on its size. */
export class TaskDurations implements Observer {
  readonly queued: DurationHistogram = new DurationHistogram();
  readonly ran: DurationHistogram = new DurationHistogram();
  private readonly bySolver = new Map<string, TaskDurations>();
  private solvers: ReadonlyMap<StreamId, string> | undefined;

  read(): Pick<PoolStatus, 'queuedMs' | 'ranMs'> {
    return { queuedMs: this.queued.read(), ranMs: this.ran.read() };
  }

  /** Returns the durations of one named solver. */
  of(solver: string): TaskDurations {
    if (!this.bySolver.has(solver)) this.bySolver.set(solver, new TaskDurations());
    return this.bySolver.get(solver) as TaskDurations;
  }

  attached(solvers: ReadonlyMap<StreamId, string>): void {
    this.solvers = solvers;
  }

  started(worker: number, tasks: readonly Task[], at: number): void {
    sample(tasks, this.queued, (task) => at - task.queuedAt);
    this.ofTask(tasks[0])?.started(worker, tasks, at);
  }

  done(worker: number, tasks: readonly Task[], times: readonly number[] | number): void {
    if (typeof times === 'number') this.ran.record(times, tasks.length);
    else sample(times, this.ran, (ms) => ms);
    this.ofTask(tasks[0])?.done(worker, tasks, times);
  }

  failed(task: Task, last: { readonly ranMs: number }): void {
    this.ran.record(last.ranMs);
    this.ofTask(task)?.failed(task, last);
  }

  retried(task: Task, last: { readonly ranMs: number }): void {
    this.failed(task, last);
  }

  private ofTask(task: Task | undefined): TaskDurations | undefined {
    const solver = task && this.solvers?.get(task.feed);
    return solver === undefined ? undefined : this.of(solver);
  }
}

function sample<V>(values: readonly V[], into: DurationHistogram, ms: (value: V) => number): void {
  const step = Math.max(values.length / SAMPLES, 1);
  for (let at = 0; at < values.length; at += step) into.record(ms(values[Math.floor(at)] as V), step);
}
