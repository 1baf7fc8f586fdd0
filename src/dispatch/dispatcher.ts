import type { KeyAndPriority, LeaseId, StreamId, Task, WorkerId } from '../base/contract/task.js';
import { OptionError } from '../base/errors/error-classes.js';
import type { PoolSerializer } from '../base/interop/threads-js-serializers.js';
import type { CloneCheck } from '../base/serialization/clone-warning.js';
import { estimateBytes } from '../base/serialization/estimate-bytes.js';
import { encodeToKeep } from '../base/serialization/pack-values.js';
import { decodeWith, encodeWith } from '../base/serialization/serializer.js';
import { encodeError } from '../base/wire/encode-error.js';
import type { RunningLease } from '../base/wire/shared-lease-state.js';
import type { Revoked } from '../base/wire/task-claims.js';
import type { OutcomesFrame, PartsFrame, ProgressFrame } from '../base/wire/worker-frames.js';
import type { Loss } from '../workers/link/link.js';
import { DeadlineTimer } from './deadline-timer.js';
import { type AnswerRules, decodeAnswer, decodeValues } from './decode-answer.js';
import type { FeedPorts } from './feed-ports.js';
import { HeldWorkers } from './held-workers.js';
import type { Command, PlanEvent, PlanNote } from './plan/model/events-and-commands.js';
import { leasesByTag, taskOf } from './plan/model/leases.js';
import { isLimitedByBytes } from './plan/model/look-ahead.js';
import type { FeedConfig, PlanConfig, PlanView } from './plan/model/plan-state.js';
import { hasAbandoned, hasLeases, isQuiet } from './plan/model/running-totals.js';
import { Planner } from './plan/planner.js';
import { RetryTimers } from './retry-timers.js';
import { taskError } from './task-errors.js';
import { TaskSender, type TaskSenderConfig } from './task-sender.js';
import { TimeoutMonitor, type TimeoutMonitorConfig } from './timeout-monitor.js';

const NO_CHILDREN =
  'a stream with payload cannot have child tasks, because they have no message: return them, and publish them in onOutcome';

export interface DispatcherConfig extends PlanConfig, TimeoutMonitorConfig, TaskSenderConfig {
  /** Takes back up to `count` unstarted tasks; see `Crew.revokeUnstarted`. */
  revokeUnstarted(worker: WorkerId, count: number): Revoked | undefined;
  /** Reports how many workers the current tasks could use. */
  setWantedWorkers(workers: number): void;
  /** Reports the workers that wait for a consumer; see `Crew.setHeldWorkers`. */
  setHeldWorkers?(count: number, isStarving: boolean): boolean;
  warn?(message: string): void;
  readonly serializer?: PoolSerializer | undefined;
  readonly checkClones?: CloneCheck | undefined;
  /** Called after each round of events: tasks may have been queued or settled, or a feed may be over. */
  changed(): void;
}

/**
 * Executes the commands that `plan` returns and gives it the current time. It makes no decisions itself, and it
 * processes events strictly one after another.
 */
export class Dispatcher {
  /** Below this class, all values are encoded. A worker of threads.js brings a serializer, before it gets a task. */
  serializer: PoolSerializer | undefined;
  private readonly feeds = new Map<number, FeedPorts>();
  private events: PlanEvent[] = [];
  private busy = false;
  private readonly held = new HeldWorkers();
  /** The user was told that the pool is held, and a worker still is. */
  private hasWarned = false;
  private readonly planner: Planner;
  private readonly config: DispatcherConfig;
  private readonly timeouts: TimeoutMonitor;
  private readonly sender: TaskSender;
  private readonly retries: RetryTimers;
  private readonly wakeUp: DeadlineTimer;
  private readonly rules: AnswerRules = {
    retryAfter: (task, thrown) =>
      this.sender.hasRefused(task) ? undefined : this.feeds.get(task.feed)?.retryAfter(task, thrown),
    isInDoubt: ({ feed }) => this.config.watch?.doubter !== undefined && this.feeds.get(feed)?.keepsFailures === true,
    marks: (parent, values) => {
      const ports = this.feeds.get(parent.feed);
      if (ports?.payload) throw new OptionError('payload', ports.payload, NO_CHILDREN);
      return ports?.marks?.(values);
    },
  };

  constructor(config: DispatcherConfig) {
    this.config = config;
    this.serializer = config.serializer;
    this.planner = new Planner(config);
    this.timeouts = new TimeoutMonitor(config, this);
    this.sender = new TaskSender(config, this.timeouts, this);
    this.retries = new RetryTimers(config.clock, (tasks) => this.apply({ type: 'retries-due', tasks }));
    this.wakeUp = new DeadlineTimer(config.clock, () => void this.apply({ type: 'woken' }));
  }

  /** The current dispatch state, read-only. */
  get state(): PlanView {
    return this.planner.state;
  }

  /** True if no event is pending, every task has its outcome and no source can deliver more. */
  get isQuiet(): boolean {
    return this.events.length === 0 && isQuiet(this.state);
  }

  /** True if a worker still holds an abandoned lease, for example that of a cancelled task. */
  get hasAbandoned(): boolean {
    return hasAbandoned(this.state);
  }

  /** True if a worker holds a task. */
  get hasLeases(): boolean {
    return hasLeases(this.state);
  }

  /** Returns what travels to the worker. @throws what the options `payload` and `serializer` throw */
  payloadOf({ feed, value, moved }: Task): unknown {
    const payload = this.feeds.get(feed)?.payload;
    // What is moved must not be copied. Its task travels alone.
    return (moved ? encodeWith : encodeToKeep)(this.serializer, payload ? payload(value) : value, this.config);
  }

  open(config: FeedConfig, ports: FeedPorts): void {
    this.feeds.set(config.id, ports);
    if (ports.check) this.rules.refusal ??= this.refusal.bind(this);
    this.config.watch?.opened(config);
    this.apply({ type: 'feed-opened', feed: config });
  }

  /**
   * Processes an event. Events that arise while commands are executed are queued, and processed together afterwards.
   */
  apply(event: PlanEvent): void {
    this.events.push(event);
    this.flush();
  }

  /** Processes an event that calls for no decision, at once. */
  record(note: PlanNote): void {
    this.planner.record(note);
  }

  /** Records whether any worker is starting. A retry may wait for it. */
  setWorkersStarting(isStarting: boolean): void {
    this.record({ type: 'workers-starting', isStarting, at: this.now() });
  }

  /** Processes all events that `work` applies together. */
  together(work: () => void): void {
    const { busy } = this;
    this.busy = true;
    try {
      work();
    } finally {
      this.busy = busy;
    }
    this.flush();
  }

  /** Processes the events that wait. */
  private flush(): void {
    if (this.busy || this.events.length === 0) return;
    this.busy = true;
    try {
      while (this.events.length > 0) {
        const { events } = this;
        this.events = [];
        for (const command of this.planner.plan(this.now(), events)) this.carryOut(command);
      }
    } finally {
      this.busy = false;
    }
    this.timeouts.disarmIfIdle();
    if (this.wakeUp.isArmed && !this.mayNeedWakeUp) this.wakeUp.disarm();
    this.sizeCrew();
    this.config.changed();
  }

  /** Asks for the workers that the tasks could use, and for a spare one for each that waits for a consumer. */
  private sizeCrew(): void {
    const { held, config, planner, state } = this;
    const before = held.count;
    held.update(planner);
    const holder = held.newHolder(state);
    if (holder !== undefined) return this.apply({ type: 'holds-pool', feed: holder });
    const { count, isStarving, blocksRetry } = held;
    const unusable = blocksRetry ? state.workers.size : count;
    config.setWantedWorkers(Math.max(planner.wantedWorkers, isStarving ? unusable + 1 : 0));
    const isStuck = count + before > 0 && config.setHeldWorkers?.(count, isStarving) && isStarving;
    const canAddWorker = !isStuck && !(blocksRetry && state.startingSince === undefined);
    if (canAddWorker !== state.canAddWorker) {
      if (!canAddWorker) return this.apply({ type: 'no-spare-worker' });
      this.record({ type: 'can-add-worker' });
    }
    if (isStuck && !this.hasWarned) config.warn?.(held.describe(state));
    this.hasWarned = count > 0 && (this.hasWarned || isStuck === true);
  }

  /** Queues the values that the source of a feed has delivered. */
  pulled(feed: StreamId, values: readonly unknown[]): void {
    const ports = this.feeds.get(feed);
    let marks: readonly KeyAndPriority[] | undefined;
    try {
      marks = ports?.marks?.(values);
    } catch (error) {
      // Without their marks the tasks cannot be scheduled, so the feed fails.
      return ports?.fatal(error, values);
    }
    const known = this.state.feeds.get(feed);
    // A source that meets a large task delivers at once, so the last task counts.
    const taskBytes = known?.byteLimit ? (ports?.sizeOf ?? estimateBytes)(values.at(-1)) : 0;
    // The credits of the source were meant for smaller tasks.
    const hasGrown = known && taskBytes > known.taskBytes && isLimitedByBytes(known, taskBytes);
    const revoked = hasGrown ? ports?.source.revokeCredits?.() : undefined;
    this.apply({
      type: 'pulled',
      feed,
      values,
      marks,
      // Listed, so that they are not inherited from `Object.prototype`.
      maxAttempts: undefined,
      timeout: undefined,
      transfer: undefined,
      delay: undefined,
      taskBytes,
      revoked,
      isPaged: ports?.source.isPaged,
      at: this.now(),
    });
  }

  answered(worker: WorkerId, frame: OutcomesFrame): void {
    const ledger = this.state.workers.get(worker);
    if (!ledger) return;
    const decoded = this.serializer ? decodeValues(frame, this.serializer) : frame;
    this.apply(decodeAnswer(ledger, decoded, this.rules, this.now()));
  }

  /** Delivers partial results. They do not settle their tasks, unless the serializer or the sink refuses one. */
  parts(worker: WorkerId, { runs }: PartsFrame): void {
    const at = this.now();
    if (!this.rules.refusal && !this.serializer) return this.apply({ type: 'parts', worker, runs, at });
    this.together(() => {
      for (const [lease, from, values] of runs) {
        const task = taskOf(this.state.workers.get(worker), lease);
        if (!task) continue;
        const taken: unknown[] = [];
        let error: Error | undefined;
        try {
          for (const data of values) {
            const value = decodeWith(this.serializer, data);
            this.feeds.get(task.feed)?.check?.(task, value, undefined, true);
            taken.push(value);
          }
        } catch (cause) {
          error = taskError(task, cause);
        }
        this.apply({ type: 'parts', worker, runs: [[lease, from, taken]], at });
        if (error) this.failRunning(worker, lease, task, error);
      }
    });
  }

  /** Fails a task whose solver is still at work. It is stopped as if its time were over. */
  private failRunning(worker: WorkerId, lease: LeaseId, task: Task, error: Error): void {
    const at = this.now();
    this.apply({
      type: 'timed-out',
      worker,
      lease,
      error,
      retryAfterMs: undefined,
      ranMs: at - task.leasedAt,
      at,
    });
  }

  /** Returns the error of a task if its sink cannot take what it gave: see `ResultSink.check`. */
  private refusal(
    task: Task,
    result: unknown,
    children: readonly unknown[] | undefined,
    isPart: boolean,
  ): Error | undefined {
    try {
      this.feeds.get(task.feed)?.check?.(task, result, children, isPart);
      return undefined;
    } catch (cause) {
      return taskError(task, cause);
    }
  }

  /** Passes on what a task reports, unless its attempt was given up. */
  progress(worker: WorkerId, { lease, value }: ProgressFrame): void {
    const task = taskOf(this.state.workers.get(worker), lease);
    if (!task) return;
    try {
      const report = decodeWith(this.serializer, value);
      this.callUserRule(task, (ports) => ports.progress?.(task, report));
    } catch (cause) {
      this.failRunning(worker, lease, task, taskError(task, cause));
    }
  }

  /** Handles the loss of a worker. `cells` is the content of its lease block, if it had one. */
  lost(worker: WorkerId, loss: Loss, cells: readonly RunningLease[] | undefined): void {
    const running = cells && leasesByTag(this.state.workers.get(worker), cells);
    this.apply({ type: 'worker-lost', worker, loss, running, at: this.now() });
  }

  /** Returns the retry delay in ms that the user's retry rule gives; undefined means no further attempt. */
  retryAfter(task: Task, thrown: unknown): number | undefined {
    return this.callUserRule(task, (ports) => ports.retryAfter(task, thrown));
  }

  private get mayNeedWakeUp(): boolean {
    return this.state.wakeAt !== undefined || this.hasLeases;
  }

  private now(): number {
    return this.config.clock.now();
  }

  /** Calls an option of the user for a task. If it throws, the feed fails with that error. */
  private callUserRule<A>(task: Task, rule: (ports: FeedPorts) => A): A | undefined {
    const ports = this.feeds.get(task.feed);
    try {
      return ports && rule(ports);
    } catch (error) {
      ports?.fatal(error);
      return undefined;
    }
  }

  private carryOut(command: Command): void {
    this.config.watch?.command(command);
    switch (command.type) {
      case 'lease':
        return this.sender.send(command, this.feeds.get(command.feed));
      case 'take-back': {
        const { worker, count } = command;
        const leases = this.config.revokeUnstarted(worker, count);
        if (leases) this.apply({ type: 'taken-back', worker, leases, isUnnoticed: true, isPart: leases.isPart });
        return;
      }
      case 'credit': {
        const { worker, lease, until } = command;
        return this.config.send(worker, { type: 'credit', lease, until }, undefined);
      }
      case 'abort': {
        const { worker, leases } = command;
        this.config.send(worker, { type: 'abort', leases, reason: encodeError(command.reason) }, undefined);
        // All leases of one command have the same grace period.
        const abandonment = this.state.workers.get(worker)?.abandoned.get(leases[0] as LeaseId);
        if (abandonment) this.timeouts.arm(abandonment.at + abandonment.graceMs);
        return;
      }
      case 'enqueued':
        return this.feeds.get(command.feed)?.enqueued?.(command.parent, command.tasks);
      case 'deliver': {
        const { feed, worker, tasks, values, times } = command;
        return this.consumed(feed, this.feeds.get(feed)?.deliver(worker, tasks, values, times));
      }
      case 'parts': {
        const { feed, worker, task, values } = command;
        this.held.watch(feed);
        return this.consumed(feed, this.feeds.get(feed)?.parts(worker, task, values));
      }
      case 'ended':
        return this.feeds.get(command.feed)?.ended(command.task);
      case 'fail':
        return this.feeds.get(command.feed)?.fail(command.task, command.last);
      case 'fatal':
        return this.feeds.get(command.feed)?.fatal(command.error);
      case 'cancel':
        return this.feeds.get(command.feed)?.cancel(command.tasks, command.reason);
      case 'delay':
      case 'retry':
        return this.retries.wait(command.task, command.afterMs);
      case 'doubt': {
        const { task, last } = command;
        const end = (reason?: Error): void => this.apply({ type: 'doubt-ended', task, reason });
        const doubt = this.config.watch?.doubter?.doubt;
        return doubt ? doubt(last.error, end) : end();
      }
      case 'postponed':
        return;
      case 'forget-retry':
        return this.retries.forget(command.task);
      case 'pull':
        this.feeds.get(command.feed)?.source.request(command.count);
        return this.apply({ type: 'asked', feed: command.feed });
      case 'wake':
        // To wake up in vain now and then costs less than a new timer for each batch.
        return this.wakeUp.arm(command.at ?? Number.POSITIVE_INFINITY);
      case 'close-source':
        this.feeds.get(command.feed)?.source.close();
        return this.apply({ type: 'source-ended', feed: command.feed });
      case 'feed-over': {
        const ports = this.feeds.get(command.feed);
        this.feeds.delete(command.feed);
        return ports?.over(command.counts);
      }
    }
  }

  /** Reports results that the consumer took synchronously. */
  private consumed(feed: StreamId, count = 0): void {
    if (count === 0) return;
    if (this.planner.hasAmpleRoom(feed)) this.record({ type: 'consumed-at-once', feed, count });
    else if (count > 0) this.apply({ type: 'consumed', feed, count });
  }
}
