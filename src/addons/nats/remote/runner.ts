import type { TaskOptions } from '../../../base/contract/pool-options.js';
import { OptionError, QueueFullError, TaskError } from '../../../base/errors/error-classes.js';
import { unpack } from '../../../base/serialization/pack-values.js';
import { packError, packValue, type WireFailure, type WireResult, type WireTask } from './protocol.js';

/** Target running time of a chunk: long enough to amortize its messages. */
const CHUNK_MS = 20;
const MAX_CHUNK_SIZE = 256;
/** Below this running time, the round trip to a worker dominates, so each slot is given several tasks at once. */
const TINY_TASK_MS = 2;
/** Kept small, because tasks inside the pool cannot be given back if they turn out to be long. */
const TINY_TASKS_PER_SLOT = 2;

export type Run = (task: unknown, options: Pick<TaskOptions, 'solver' | 'signal'>) => Promise<unknown>;

export type JobOutcome =
  | { readonly type: 'result'; readonly result: WireResult }
  | { readonly type: 'failure'; readonly failure: WireFailure }
  /** The pool could not run the task, which is no fault of the task. */
  | { readonly type: 'rejected' };

export interface Job {
  readonly task: WireTask;
  /** Called once, unless the job is cancelled or withdrawn. */
  settle(outcome: JobOutcome): void;
}

/** Feeds a machine's pool as its slots become free. Until then a task waits here, where it can still be given back. */
export class Runner {
  slots = 1;
  /** How the task ended that, of all finished ones, started last. */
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
  private started = 0;
  private latestFinished = 0;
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
    const tasks = this.slots + this.tasksPerChunk - this.running.size - this.waiting.size;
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

  /** Takes back a job that has waited too long. Returns false if it has started. */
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
    const perSlot = this.runTime < TINY_TASK_MS && this.canQueueInPool ? TINY_TASKS_PER_SLOT : 1;
    for (const job of this.waiting) {
      if (this.running.size >= this.slots * perSlot) return;
      this.waiting.delete(job);
      void this.start(job);
    }
  }

  private async start(job: Job): Promise<void> {
    const controller = this.controllers.pop() ?? new AbortController();
    const position = ++this.started;
    this.running.set(job, controller);
    const outcome = await this.solve(job.task, controller.signal);
    if (this.running.delete(job)) {
      this.controllers.push(controller);
      // A task that began before the machine broke says nothing about its health.
      if (position > this.latestFinished) {
        this.latestFinished = position;
        this.lastOutcome = outcome.type;
      }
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
      if (error instanceof QueueFullError) this.canQueueInPool = false;
      return { type: 'rejected' };
    };
    try {
      return await this.run(unpack(value), { solver, signal }).then(onResult, onError);
    } catch (cloneError) {
      return failure(cloneError);
    }
  }
}
