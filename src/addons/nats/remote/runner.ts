import { OptionError, QueueFullError, TaskError } from '../../../base/errors/error-classes.js';
import { unpack } from '../../../base/serialization/pack-values.js';
import type { TaskOptions } from '../../../base/types/pool-options.js';
import { packError, packValue, type WireFailure, type WireResult, type WireTask } from './protocol.js';

/** Target running time of a chunk: long enough to amortize its messages. */
const CHUNK_MS = 20;
const MAX_CHUNK_SIZE = 512;
/** Tasks that have not started after this time are given back, so that other machines can run them. */
export const MAX_WAIT_MS = 100;

export type Run = (
  task: unknown,
  options: Pick<TaskOptions, 'signal' | 'queueTimeout'> & { readonly solver?: string | undefined },
) => Promise<unknown>;

export type JobOutcome =
  | { readonly type: 'result'; readonly result: WireResult }
  | { readonly type: 'failure'; readonly failure: WireFailure }
  /** The task has waited in the pool for `MAX_WAIT_MS` without starting. */
  | { readonly type: 'overdue' }
  /** The pool could not run the task, which is no fault of the task. */
  | { readonly type: 'rejected' };

export interface Job {
  readonly task: WireTask;
  /** Called once, unless the job is cancelled or withdrawn. */
  settle(outcome: JobOutcome): void;
}

/** Feeds a machine's pool with as many tasks as it can start soon, and measures how long they take. */
export class Runner {
  slots = 1;
  /** A result counts only if its task was submitted after the last error. It might predate a fault otherwise. */
  lastOutcome: JobOutcome['type'] | undefined;
  private latestChunkSize = 1;
  private readonly waiting = new Set<Job>();
  private readonly running = new Map<Job, AbortController>();
  /** Creating a controller takes longer than a tiny task, so those that were not aborted are reused. */
  private readonly controllers: AbortController[] = [];
  /** The mean of the latest sample in ms; `Infinity` if unknown. */
  private runTime = Infinity;
  private sample = { tasks: 0, ms: 0 };
  private canQueueInPool = true;
  private errors = 0;
  private readonly run: Run;

  constructor(run: Run) {
    this.run = run;
  }

  /** Number of tasks that the pool finishes in `CHUNK_MS`. It is 0 for long tasks. */
  get tasksPerChunk(): number {
    return Math.min(MAX_CHUNK_SIZE, Math.floor((this.slots * CHUNK_MS) / this.runTime));
  }

  /** Number of further chunks that could start soon. */
  get demand(): number {
    const tasks = this.slots + 2 * this.tasksPerChunk - this.running.size - this.waiting.size;
    // One small chunk must not cause a fetch of many that turn out to be full.
    return Math.ceil(tasks / Math.max(this.latestChunkSize, this.tasksPerChunk / 2));
  }

  /** Returns the error of a pool that has failed, which rejects every call with it. */
  poolError(): Promise<unknown> {
    return this.run(undefined, {}).catch((error: unknown) => error);
  }

  add(jobs: readonly Job[]): void {
    this.latestChunkSize = Math.max(1, jobs.length);
    for (const job of jobs) this.waiting.add(job);
    this.fill();
  }

  /** Takes back a job that has waited too long. Returns false if the pool has it. */
  withdraw(job: Job): boolean {
    if (!this.waiting.delete(job)) return false;
    this.runTime = Infinity;
    return true;
  }

  cancel(job: Job): void {
    this.waiting.delete(job);
    this.running.get(job)?.abort();
    this.running.delete(job);
  }

  /** Averages over a chunk's worth of work, so that one delayed task does not shrink the chunks. */
  private measure(runTime: number): void {
    const { sample } = this;
    sample.tasks++;
    sample.ms += runTime;
    if (sample.tasks < this.tasksPerChunk && sample.ms < this.slots * CHUNK_MS) return;
    this.runTime = sample.ms / sample.tasks;
    this.sample = { tasks: 0, ms: 0 };
  }

  private fill(): void {
    // The pool can only batch short tasks if it has a queue of them.
    const limit = this.slots + (this.canQueueInPool ? this.tasksPerChunk : 0);
    for (const job of this.waiting) {
      if (this.running.size >= limit) return;
      this.waiting.delete(job);
      void this.start(job);
    }
  }

  private async start(job: Job): Promise<void> {
    const controller = this.controllers.pop() ?? new AbortController();
    const errorsBefore = this.errors;
    this.running.set(job, controller);
    const outcome = await this.solve(job.task, controller.signal);
    if (this.running.delete(job)) {
      this.controllers.push(controller);
      if (outcome.type === 'failure' || outcome.type === 'rejected') {
        this.errors++;
        this.lastOutcome = outcome.type;
      } else if (outcome.type === 'result' && this.errors === errorsBefore) this.lastOutcome = 'result';
      job.settle(outcome);
    }
    this.fill();
  }

  private async solve([id, value, solver]: WireTask, signal: AbortSignal): Promise<JobOutcome> {
    const startedAt = performance.now();
    const tasksInSlot = Math.ceil(this.running.size / this.slots);
    const elapsed = (): number => (performance.now() - startedAt) / tasksInSlot;
    const failure = (thrown: unknown): JobOutcome => ({ type: 'failure', failure: [id, packError(thrown), elapsed()] });
    const onResult = (result: unknown): JobOutcome => {
      const runTime = elapsed();
      this.measure(runTime);
      return { type: 'result', result: [id, packValue('result', result), runTime] };
    };
    const onError = (error: unknown): JobOutcome => {
      // The caller's pool wraps what the solver threw in a `TaskError` of its own.
      if (error instanceof TaskError) return failure(error.name === 'TaskError' ? error.cause : error);
      if (error instanceof OptionError && error.option === 'solver') return failure(error);
      if (error instanceof DOMException && error.name === 'TimeoutError') {
        this.runTime = Infinity;
        return { type: 'overdue' };
      }
      if (error instanceof QueueFullError) this.canQueueInPool = false;
      return { type: 'rejected' };
    };
    const queueTimeout = tasksInSlot > 1 ? MAX_WAIT_MS : undefined;
    try {
      return await this.run(unpack(value), { solver, signal, queueTimeout }).then(onResult, onError);
    } catch (cloneError) {
      return failure(cloneError);
    }
  }
}
