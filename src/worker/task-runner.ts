import type { Solve } from '../contract/solver.js';
import type { LeaseId } from '../contract/task.js';
import { isThenable } from '../interop/is-thenable.js';
import { encodeError } from '../wire/encode-error.js';
import type { WorkerInit } from '../wire/handshake.js';
import type { MemoryUse, TasksFrame } from '../wire/worker-frames.js';
import { Backlog, type Batch } from './backlog.js';
import { markBegun, markEnded, markNext } from './lease-state-writer.js';
import { memoryGauge } from './memory-gauge.js';
import { detectMultiResult } from './multi-result/detect-multi-result.js';
import { MultiResultTasks } from './multi-result/multi-result-tasks.js';
import { PartialResultBuffer } from './multi-result/partial-result-buffer.js';
import { Outbox, type Post } from './outbox.js';
import { ProgressThrottle } from './progress-throttle.js';
import { RunningTasks } from './running-tasks.js';
import { TaskClock } from './task-clock.js';
import { RunningTask, type TaskWorker } from './task-context.js';
import type { ThreadEnv } from './thread-env.js';
import { unwrapTransfer } from './transfer.js';

/** Longest time that a result waits for others, or a control frame for tasks, unless one task holds the thread longer. */
const FLUSH_MS = 5;

/** Whether a solver has returned a result that can be sent as it is. */
const isSingleValue = (result: unknown): boolean =>
  typeof result === 'object'
    ? !isThenable(result) && !detectMultiResult(result) && !unwrapTransfer(result)
    : typeof result !== 'function';

/** Runs tasks in order of arrival, at most `concurrency` at a time, and puts their outcomes into the outbox. */
export class TaskRunner {
  readonly backlog: Backlog;
  private readonly places: RunningTasks;
  /** Waiting leases that were aborted, with the reason. They fail without being begun. */
  private readonly aborted = new Map<LeaseId, unknown>();
  private idle = true;
  private flushedAt = 0;
  private resuming = false;
  private isHalted = false;
  /** Milliseconds to add to the time of this thread to get the time of the pool. */
  private readonly toPoolClock: number;
  private readonly clock: TaskClock;
  private readonly solve: Solve<unknown, unknown>;
  private readonly memory: (time: number) => MemoryUse | undefined;
  private readonly welcome: TaskWorker;
  private readonly env: ThreadEnv;
  private readonly outbox: Outbox;
  private readonly parts: PartialResultBuffer;
  private readonly multiResults: MultiResultTasks;
  private readonly onIdle: () => void;

  constructor(solve: Solve<unknown, unknown>, welcome: WorkerInit, env: ThreadEnv, post: Post, onIdle: () => void) {
    this.solve = solve;
    this.welcome = {
      ...welcome,
      openProgress: (lease) => new ProgressThrottle(env, (value) => post({ type: 'progress', lease, value })),
    };
    this.backlog = new Backlog(welcome.claims, (lease) => this.aborted.delete(lease));
    this.env = env;
    this.memory = memoryGauge(welcome.reportsMemory, () => env.memory());
    this.outbox = new Outbox(post, welcome.checkClones, env.toTable);
    this.parts = new PartialResultBuffer(post, welcome.checkClones);
    this.multiResults = new MultiResultTasks(env, this.parts, {
      flushNow: () => this.flush(env.now()),
      resumeLater: () => this.resumeLater(),
      end: (task) => this.settle(() => this.end(task)),
      fail: (task, error) => this.settle(() => this.fail(task, error)),
    });
    this.onIdle = onIdle;
    this.clock = new TaskClock(() => env.now());
    this.toPoolClock = env.clockOrigin - welcome.clockOrigin;
    this.places = new RunningTasks(welcome.concurrency);
  }

  get isIdle(): boolean {
    return this.idle;
  }

  accept(frame: TasksFrame): void {
    this.backlog.add(frame);
    if (this.idle) {
      this.idle = false;
      this.flushedAt = this.env.now();
      this.env.spinWait?.gotWork(this.flushedAt);
    }
    this.pump();
  }

  /**
   * Aborts leases. Running tasks are aborted at once; waiting tasks fail when their turn comes.
   *
   * @param held - frames that have arrived and will be accepted later
   */
  giveUp(leases: readonly LeaseId[], reason: unknown, held: readonly TasksFrame[]): void {
    for (const lease of leases) {
      const task = this.places.find(lease);
      if (task) this.abort(task, reason);
      else if (this.backlog.awaits(lease, held)) this.aborted.set(lease, reason);
    }
  }

  giveUpAll(reason: unknown, held: readonly TasksFrame[]): void {
    for (const task of this.places.all()) this.abort(task, reason);
    for (const lease of this.backlog.leases(held)) this.aborted.set(lease, reason);
  }

  /** The leases of the tasks that were begun and have not ended. */
  get running(): LeaseId[] {
    return this.places.all().map(({ lease }) => lease);
  }

  /** Sends the buffered answers and drops the waiting tasks. A task begun now would be blamed for the end of the worker. */
  halt(): void {
    this.isHalted = true;
    this.backlog.clear();
    if (this.hasUnsent) this.flush(this.env.now());
  }

  private get hasUnsent(): boolean {
    return !this.outbox.isEmpty || !this.parts.isEmpty;
  }

  /** Raises the credit of a task that gives several results. */
  allow(lease: LeaseId, until: number): void {
    const task = this.places.find(lease);
    if (task) this.inTask(task, () => this.multiResults.allow(lease, until));
  }

  private abort(task: RunningTask, reason: unknown): void {
    this.inTask(task, () => {
      task.abort(reason);
      this.multiResults.giveUp(task.lease, reason);
    });
  }

  private inTask(task: RunningTask, work: () => void): void {
    if (this.env.inTask) this.env.inTask(task, work);
    else work();
  }

  /** Begins waiting tasks while there is a free place, and sends buffered answers from time to time. */
  private pump(): void {
    let time = this.clock.read();
    let frame: TasksFrame | undefined;
    while (!this.places.isFull) {
      const batch = this.backlog.next(this.clock.ahead);
      if (!batch) break;
      if (frame !== undefined && frame !== batch.frame) {
        time = this.clock.read();
        // The answers of a batch do not wait for the next batch.
        if (this.hasUnsent) this.flush(time);
      }
      frame = batch.frame;
      time = this.runNext(batch, time);
      if (time - this.flushedAt > FLUSH_MS && !this.backlog.isEmpty) {
        this.flush(time);
        return this.resumeLater();
      }
    }
    if (this.places.running > 0) this.resumeLater();
    else this.becomeIdle(time);
  }

  /** Sends the last answers and becomes idle: no task waits or runs. */
  private becomeIdle(time: number): void {
    this.idle = true;
    this.flush(time);
    this.welcome.leaseFile?.clear();
    this.env.spinWait?.becameIdle(time);
    this.onIdle();
  }

  /** Lets waiting frames in, then continues. Tasks that end in the meantime share one message. */
  private resumeLater(): void {
    if (this.resuming) return;
    this.resuming = true;
    this.env.later(() => {
      this.resuming = false;
      const isOver = this.places.running === 0 && this.backlog.isEmpty;
      if (this.hasUnsent && !isOver) this.flush(this.env.now());
      if (this.idle) return;
      if (this.places.running === 0 || (!this.backlog.isEmpty && !this.places.isFull)) this.pump();
    });
  }

  /** Sends all buffered answers. Partial results are sent before the outcomes of their tasks. */
  private flush(time: number): void {
    const refused = this.parts.flush();
    if (refused) for (const [lease, error] of refused) this.refuse(lease, error);
    if (!this.outbox.isEmpty) this.outbox.flush(this.idle, this.memory(time));
    this.flushedAt = time;
  }

  /** Fails a task because one of its results cannot be cloned. */
  private refuse(lease: LeaseId, error: unknown): void {
    if (!this.outbox.failBufferedEnd(lease, encodeError(error))) this.multiResults.giveUp(lease, error);
  }

  /** Runs the next task, or a group of tiny ones. Returns the time when the last one ends or first waits. */
  private runNext(batch: Batch, startedAt: number): number {
    const { frame, at } = batch;
    const lease = frame.first + at;
    if (this.aborted.size > 0 && this.aborted.has(lease)) {
      this.backlog.begun(batch);
      this.outbox.failure(lease, encodeError(this.aborted.get(lease)), 0, frame.timed);
      this.aborted.delete(lease);
      return startedAt;
    }
    const place = this.beginAt(frame, at, startedAt);
    const isGroup = !frame.timed && !frame.skips && this.aborted.size === 0;
    let task: RunningTask | undefined;
    try {
      const result = this.solveInRow(
        batch,
        isGroup ? Math.min(batch.claimed, at + this.clock.ahead) : at + 1,
        place,
        startedAt,
      );
      const last = this.places.at(place);
      task = last;
      this.clock.skip(last.lease - lease);
      if (isThenable(result)) {
        Promise.resolve(result).then(
          (settled) => this.settleAndPump(() => this.succeed(last, settled)),
          (error) => this.settleAndPump(() => this.fail(last, error)),
        );
        return this.clock.restart();
      }
      return this.succeed(task, result);
    } catch (error) {
      return this.fail(task ?? this.places.at(place), error);
    }
  }

  /**
   * Solves the tasks of a batch before position `end`, as long as each just returns a value. The last one keeps its
   * place, and what it has returned or thrown is left to the caller. This loop is all that a tiny task costs.
   */
  private solveInRow(batch: Batch, end: number, place: number, startedAt: number): unknown {
    const { frame } = batch;
    const { values } = frame;
    const { welcome, places } = this;
    for (let { at } = batch; ; at++) {
      const value = values[at];
      // The batch drops the value, so that a large task can be freed while the others run.
      values[at] = undefined;
      const task = new RunningTask(frame, at, welcome, place, startedAt);
      places.put(task);
      this.backlog.begun(batch);
      const result = this.solve(value, task);
      if (at + 1 >= end || task.children || task.progress || this.isHalted || !isSingleValue(result)) return result;
      task.settle();
      this.outbox.untimedResult(task.lease, result);
      markNext(welcome.block, place, task.lease + 1);
    }
  }

  private settleAndPump(settle: () => number): void {
    this.settle(settle);
    this.pump();
  }

  /** Settles a task that has waited. The clock is read first, because its last reading is old. */
  private settle(settle: () => number): void {
    this.clock.read();
    settle();
    this.clock.restart();
  }

  private succeed(task: RunningTask, result: unknown): number {
    const results = detectMultiResult(result);
    if (results) {
      this.inTask(task, () => this.multiResults.begin(task, results));
      return this.clock.restart();
    }
    // An earlier attempt gave several results, and this one was among them.
    if (task.skip > 0) return this.end(task);
    const unsent = task.progress?.flush();
    if (unsent) return this.fail(task, unsent.error);
    const time = this.release(task);
    const moved = unwrapTransfer(result);
    const { lease, timed, children, startedAt } = task;
    this.outbox.result(lease, moved ? moved.value : result, time - startedAt, timed, children, moved?.list);
    return time;
  }

  private end(task: RunningTask): number {
    const unsent = task.progress?.flush();
    if (unsent) return this.fail(task, unsent.error);
    const time = this.release(task);
    this.outbox.end(task.lease, time - task.startedAt, task.timed, task.children);
    return time;
  }

  private fail(task: RunningTask, error: unknown): number {
    task.progress?.flush();
    const time = this.release(task);
    this.outbox.failure(task.lease, encodeError(error), time - task.startedAt, task.timed);
    return time;
  }

  /** Takes a place for a task, and records that the task begins. */
  private beginAt(frame: TasksFrame, at: number, startedAt: number): number {
    const place = this.places.reserve();
    markBegun(this.welcome.block, place, frame.first + at, startedAt + this.toPoolClock);
    this.welcome.leaseFile?.begin(place, frame, at, this.clock.ahead);
    return place;
  }

  private release(task: RunningTask): number {
    task.settle();
    this.places.leave(task);
    markEnded(this.welcome.block, task.place);
    this.welcome.leaseFile?.end(this.places.running);
    return this.clock.tick(task.timed);
  }
}
