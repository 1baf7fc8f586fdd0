import { snapshot } from '#codec';
import type { Outbox } from '../base/protocol/codec-types.js';
import type { WorkerInit } from '../base/protocol/handshake.js';
import type { TasksFrame } from '../base/protocol/worker-frames.js';
import type { Serializer } from '../base/serialization/serializer.js';
import type { TaskContext } from '../base/types/solver.js';
import type { LeaseId } from '../base/types/task.js';
import { isAborted } from './lease-state-writer.js';
import { ProgressThrottle } from './progress-throttle.js';
import type { ThreadEnv } from './thread-env.js';
import type { WorkerHealth } from './worker-health.js';

/** What the tasks of one worker share. */
export interface TaskWorker extends WorkerInit {
  readonly env: ThreadEnv;
  readonly outbox: Outbox;
  readonly health: WorkerHealth;
  readonly serializer: Serializer | undefined;
  /** Starts to stream an Observable before the solver has returned. The solver's promise must never settle. */
  emit(task: RunningTask, results: object): void;
  /** Sends one result of a streaming task. Throws if it cannot be cloned. */
  sendPart(task: RunningTask, index: number, result: unknown): void;
  /** Ends a streaming task. */
  finish(task: RunningTask, failure: { readonly error: unknown } | undefined): void;
}

/** A running task: the context that its solver gets, and the state that the runner keeps. One is made for each task, so most members are computed or created on demand. */
export class RunningTask implements TaskContext {
  // With `declare`, only the constructor writes each field.
  declare readonly lease: LeaseId;
  declare readonly slot: number;
  declare readonly startedAt: number;
  declare children: unknown[] | undefined;
  declare private progress: ProgressThrottle | undefined;
  declare cancellation: { readonly reason: unknown } | undefined;
  declare private controller: AbortController | undefined;
  declare private settled: boolean;
  declare readonly frame: TasksFrame;
  declare readonly worker: TaskWorker;

  /** @param at - position of the task in the batch */
  constructor(frame: TasksFrame, at: number, worker: TaskWorker, slot: number, startedAt: number) {
    this.lease = frame.first + at;
    this.slot = slot;
    // V8 would allocate a heap number per task and per read for a field that has only ever held numbers.
    this.startedAt = undefined as never;
    this.startedAt = startedAt;
    this.children = undefined;
    this.progress = undefined;
    this.cancellation = undefined;
    this.controller = undefined;
    this.settled = false;
    this.frame = frame;
    this.worker = worker;
  }

  get taskId(): number {
    const { ids } = this.frame;
    return typeof ids === 'number' ? ids + this.at : (ids[this.at] as number);
  }

  get attempt(): number {
    return this.frame.attempts?.[this.at] ?? 1;
  }

  get workerId(): number {
    return this.worker.workerId;
  }

  get timed(): boolean {
    return this.frame.timed;
  }

  /** Number of results that earlier attempts have delivered. */
  get skip(): number {
    return this.frame.skips?.[this.at] ?? 0;
  }

  /** The value that an observer of the pool has attached. */
  get carried(): unknown {
    return this.frame.carried?.[this.at];
  }

  get signal(): AbortSignal {
    if (!this.controller) {
      this.controller = new AbortController();
      if (this.cancellation) this.controller.abort(this.cancellation.reason);
    }
    return this.controller.signal;
  }

  /** Also reads the shared lease block, because no frame arrives during a loop that never yields. */
  get aborted(): boolean {
    const { block, leaseFile } = this.worker;
    return this.cancellation !== undefined || isAborted(leaseFile?.controlBlock() ?? block, this.slot, this.lease);
  }

  /** A new bound function on each access, so that it can be destructured from the context. */
  get enqueue(): (task: unknown) => void {
    return (task) => this.addChild(task);
  }

  /** Bound like `enqueue`. */
  get reportProgress(): (value: unknown) => void {
    return (value) => {
      if (this.settled || this.cancellation) return;
      this.progress ??= new ProgressThrottle(this.worker.env, this.worker.outbox, this.lease);
      this.progress.report(snapshot('progress', value, this.worker, this.worker.serializer));
    };
  }

  /** Bound like `enqueue`. */
  get recycleWorker(): () => void {
    return () => this.worker.health.requestRecycling(this.lease);
  }

  private get at(): number {
    return this.lease - this.frame.first;
  }

  /** @throws DOMException: `DataCloneError`, if it cannot be cloned. */
  private addChild(task: unknown): void {
    const copy = snapshot(`child[${this.children?.length ?? 0}]`, task, this.worker, this.worker.serializer);
    if (this.settled)
      throw new Error(`enqueue() was called after task ${this.taskId} was settled: its children would be lost`);
    this.children ??= [];
    this.children.push(copy);
  }

  abort(reason: unknown): void {
    if (this.cancellation) return;
    this.cancellation = { reason };
    this.controller?.abort(reason);
  }

  /** Sends the last progress report. No reports or child tasks are accepted afterwards. */
  settle(): void {
    this.settled = true;
    this.progress?.flush();
  }
}
