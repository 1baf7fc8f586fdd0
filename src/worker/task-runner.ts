import type { Solve, SolverModule } from '../base/contract/solver.js';
import type { LeaseId } from '../base/contract/task.js';
import { isThenable } from '../base/interop/is-thenable.js';
import { decodeWith } from '../base/serialization/serializer.js';
import { decodeError, restMsOf } from '../base/wire/decode-error.js';
import type { WorkerInit } from '../base/wire/handshake.js';
import { ThreadMemory } from '../base/wire/shared-memory.js';
import { TaskClaims } from '../base/wire/task-claims.js';
import type { TasksFrame } from '../base/wire/worker-frames.js';
import { Backlog, type Batch } from './backlog.js';
import { serializerOf } from './call-hook.js';
import { ErrorSnapshot } from './error-snapshot.js';
import { markBegun, markEnded } from './lease-state-writer.js';
import { detectMultiResult, type MultiResult } from './multi-result/detect-multi-result.js';
import { MultiResultTasks } from './multi-result/multi-result-tasks.js';
import { Outbox } from './outbox.js';
import { ProgressThrottle } from './progress-throttle.js';
import { RunningTasks } from './running-tasks.js';
import { Spoilage } from './spoilage.js';
import { RunningTask, type TaskWorker } from './task-context.js';
import type { ThreadEnv } from './thread-env.js';

/** Longest time that a control frame waits for tasks, unless one task holds the thread longer. */
const TURN_MS = 5;
/** The same for an answer that waits for the rest of its batch, if it may be held. Otherwise `TURN_MS`. */
const FLUSH_MS = 20;

/** Runs tasks in order of arrival, at most `concurrency` at a time, and puts their outcomes into the outbox. */
export class TaskRunner {
  private readonly backlog = new Backlog();
  private readonly places: RunningTasks;
  /** Undefined if no memory is shared. */
  private readonly claims: TaskClaims | undefined;
  /** Waiting leases that were aborted, with the reason. They fail without being begun. */
  private readonly aborted = new Map<LeaseId, unknown>();
  private idle = true;
  /** When frames were last let in. */
  private turnAt = 0;
  /** No answer has waited since before this time. */
  private flushedAt = 0;
  private resuming = false;
  /** No task begins before the frames that have arrived are read: they may abort it. */
  private isYielding = false;
  /** Number of `paused` frames that have no answer yet. */
  private pauses = 0;
  /** Milliseconds to add to the time of this thread to get the time of the pool. */
  private readonly toPoolClock: number;
  private readonly solve: Solve<unknown, unknown>;
  private readonly isForeign: boolean;
  /** The link can take answers that wait, and the pool does not take the silence for a blocked thread. */
  private readonly holdsAnswers: boolean;
  private readonly welcome: TaskWorker;
  private readonly env: ThreadEnv;
  private readonly outbox: Outbox;
  private readonly multiResults: MultiResultTasks;
  private readonly onIdle: () => void;
  private readonly resume = (): void => this.pump();

  constructor(module: SolverModule<unknown, unknown>, welcome: WorkerInit, env: ThreadEnv, onIdle: () => void) {
    const shared = welcome.leaseFile ?? (welcome.shared && new ThreadMemory(welcome.shared));
    const serializer = serializerOf(module.hooks);
    this.solve = serializer ? (task, context) => module.solve(decodeWith(serializer, task), context) : module.solve;
    this.isForeign = module.isForeign === true;
    this.holdsAnswers = shared !== undefined && (welcome.abortTimeoutMs ?? 0) >= 5 * FLUSH_MS;
    this.env = env;
    this.claims = shared && new TaskClaims(shared);
    this.outbox = new Outbox(welcome, env, shared, serializer);
    this.welcome = {
      ...welcome,
      serializer,
      spoilage: new Spoilage(welcome, (isBroken) => {
        env.post({ type: 'spoiled', isBroken });
        this.giveBackAll();
      }),
      openProgress: (lease) => new ProgressThrottle(env, (value) => this.outbox.progress(lease, value)),
      emit: (task, results) => void this.succeed(task, results, false),
    };
    this.multiResults = new MultiResultTasks(env, {
      part: (lease, index, value) => {
        this.outbox.part(lease, index, value);
        this.publish();
      },
      isWriting: () => this.outbox.isWriting,
      flushNow: () => this.outbox.flush(),
      end: (task) => {
        this.end(task);
        this.publish();
      },
      fail: (task, error) => {
        this.fail(task, error);
        this.publish();
      },
    });
    this.onIdle = onIdle;
    this.toPoolClock = env.clockOrigin - welcome.clockOrigin;
    this.places = new RunningTasks(welcome.concurrency);
  }

  get isIdle(): boolean {
    return this.idle;
  }

  accept(frame: TasksFrame): void {
    this.backlog.add(frame);
    if (frame.refusal) this.aborted.set(frame.first, decodeError(frame.refusal));
    if (this.welcome.spoilage.isSpoiled) this.giveBackAll();
    if (this.idle) {
      this.idle = false;
      this.turnAt = this.flushedAt = this.env.now();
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

  /** Gives back up to `count` tasks that were not begun. */
  giveBack(count: number): void {
    this.returned(this.backlog.giveBack(count));
  }

  /** Goes on after the pool has heard of a `RetryAfterError`, and has taken back the tasks that must rest. */
  endPause(): void {
    if (this.pauses > 0) this.pauses--;
    this.pump();
  }

  /** The leases of the tasks that were begun and have not ended. */
  get running(): LeaseId[] {
    return this.places.all().map(({ lease }) => lease);
  }

  /** Sends the buffered answers and drops the waiting tasks. A task begun now would be blamed for the end of the worker. */
  halt(): void {
    this.backlog.clear();
    this.outbox.flush();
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

  private giveBackAll(): void {
    const leases = this.backlog.giveBack(Number.POSITIVE_INFINITY);
    if (leases.length > 0) this.returned(leases.reverse());
  }

  private returned(leases: LeaseId[]): void {
    for (const lease of leases) this.aborted.delete(lease);
    this.env.post({ type: 'returned', leases });
  }

  /** Begins waiting tasks while there is a free place, and sends buffered answers from time to time. */
  private pump(): void {
    const { backlog, places, outbox } = this;
    const { gate } = this.env;
    if (this.idle || this.isYielding) return;
    let time = this.env.now();
    for (let batch = backlog.first; batch && !places.isFull; batch = backlog.first) {
      if (this.pauses > 0) return;
      if (gate?.isClosed) return gate.whenOpen(this.resume);
      if (time - this.turnAt > TURN_MS) {
        this.flushIfDue(time);
        this.isYielding = true;
        return this.resumeLater();
      }
      time = this.runNext(batch, time);
      // The answers of a batch do not wait for the next batch.
      if (backlog.first && backlog.first !== batch) time = this.flushedAt = outbox.flush();
    }
    if (places.running > 0) this.resumeLater();
    else this.becomeIdle();
  }

  /** Sends the last answers and becomes idle: no task waits or runs. */
  private becomeIdle(): void {
    this.idle = true;
    this.outbox.flush();
    this.onIdle();
  }

  /** Lets waiting frames in, then continues. Tasks that end in the meantime share one message. */
  private resumeLater(): void {
    if (this.resuming) return;
    this.resuming = true;
    this.env.later(() => {
      this.resuming = this.isYielding = false;
      if (this.idle) return;
      this.turnAt = this.flushIfDue(this.env.now());
      if (this.places.running === 0 || (this.backlog.first && !this.places.isFull)) this.pump();
    });
  }

  /** Sends the answers, unless the next task can begin at once and they may wait for it. Returns the time. */
  private flushIfDue(time: number): number {
    if (this.holdsAnswers && this.places.running === 0 && time - this.flushedAt <= FLUSH_MS) {
      this.outbox.publish();
      this.welcome.leaseFile?.save();
      return time;
    }
    this.flushedAt = this.outbox.flush();
    return this.flushedAt;
  }

  /** Runs the next task. Returns the time when it ends or first waits. */
  private runNext({ frame, at }: Batch, startedAt: number): number {
    const { backlog, places, welcome } = this;
    const task = new RunningTask(frame, at, welcome, places.free, startedAt);
    const { lease } = task;
    // In a process, the claim also saves these two.
    this.outbox.publish();
    markBegun(welcome.block, task.place, lease, startedAt + this.toPoolClock);
    // A moved task cannot go back. Its claim would make the link forget the tasks that a spoiled worker gives back.
    if (!(frame.isMoved && welcome.spoilage.isSpoiled) && this.claims?.claim(lease) === false && !frame.isMoved) {
      markEnded(welcome.block, task.place);
      this.returned(backlog.dropFirst());
      return startedAt;
    }
    const value = backlog.take();
    places.enter(task);
    try {
      if (this.aborted.size > 0) this.refuseAborted(lease);
      const result = this.solve(value, task);
      return isThenable(result) ? this.awaitResult(task, result) : this.succeed(task, result, true);
    } catch (error) {
      return this.fail(task, error);
    }
  }

  private awaitResult(task: RunningTask, result: PromiseLike<unknown>): number {
    this.env.gate?.close();
    Promise.resolve(result).then(
      (settled) => this.settleAndPump(() => this.succeed(task, settled, false)),
      (error) => this.settleAndPump(() => this.fail(task, error)),
    );
    return this.env.now();
  }

  private refuseAborted(lease: LeaseId): void {
    const reason = this.aborted.get(lease);
    if (this.aborted.delete(lease)) throw reason;
  }

  /** Settles a task that has waited, and goes on. */
  private settleAndPump(settle: () => void): void {
    settle();
    if (this.places.running > 0) {
      this.publish();
      this.env.gate?.close();
    }
    this.pump();
  }

  /** For an entry that is added while other code may run before the next task. */
  private publish(): void {
    this.outbox.publish();
    this.welcome.leaseFile?.save();
    this.resumeLater();
  }

  private succeed(task: RunningTask, result: unknown, isInRow: boolean): number {
    const results = detectMultiResult(result);
    if (results) return this.emit(task, results);
    // An earlier attempt gave several results, and this one was among them.
    if (task.skip > 0) return this.end(task);
    task.settle();
    return this.leave(task, this.outbox.result(task, result, isInRow));
  }

  private emit(task: RunningTask, results: MultiResult): number {
    if (this.isForeign) this.env.post({ type: 'emits', lease: task.lease });
    this.inTask(task, () => this.multiResults.begin(task, results));
    return this.env.now();
  }

  private end(task: RunningTask): number {
    task.settle();
    return this.leave(task, this.outbox.end(task));
  }

  private fail(task: RunningTask, error: unknown): number {
    task.settle();
    const thrown = ErrorSnapshot.is(error) ? error : this.welcome.spoilage.failure(task.lease, error);
    const time = this.leave(task, this.outbox.failure(task, thrown));
    if (restMsOf(thrown.encoded) !== undefined) {
      this.pauses++;
      this.outbox.flush();
      this.env.post({ type: 'paused' });
    }
    return time;
  }

  /** Frees the place of a task, but only after its outcome is written: to copy it may end the worker. Returns `time`. */
  private leave(task: RunningTask, time: number): number {
    this.places.leave(task);
    markEnded(this.welcome.block, task.place);
    return time;
  }
}
