import type { SchedulerLike } from 'rxjs';
import type { LeaseId, Task, WorkerId } from '../base/contract/task.js';
import type { TransferList } from '../base/contract/transfer-list.js';
import { cloneError } from '../base/serialization/clone-error.js';
import { estimateBytes } from '../base/serialization/estimate-bytes.js';
import { encodeError } from '../base/wire/encode-error.js';
import type { DownFrame, TasksFrame } from '../base/wire/worker-frames.js';
import type { FeedPorts } from './feed-ports.js';
import type { ObserverHub } from './observer-hub.js';
import type { Command, PlanEvent, PlanNote } from './plan/model/events-and-commands.js';
import type { PlanView } from './plan/model/plan-state.js';
import { taskError } from './task-errors.js';
import type { TimeoutMonitor } from './timeout-monitor.js';

export interface TaskSenderConfig {
  readonly clock: SchedulerLike;
  /** Sends a frame to a worker. Throws if a value cannot be cloned. */
  send(worker: WorkerId, frame: DownFrame, transfer: TransferList | undefined): void;
  /** Observers of the pool. Default: none. */
  readonly watch?: ObserverHub | undefined;
}

/** The part of the dispatcher that the sender uses. */
interface SendTarget {
  readonly state: PlanView;
  readonly serializer: unknown;
  apply(event: PlanEvent): void;
  record(note: PlanNote): void;
  payloadOf(task: Task): unknown;
}

/** Sends batches of tasks to workers. A task that cannot be cloned fails alone. */
export class TaskSender {
  private readonly refused = new WeakSet<Task>();
  private readonly config: TaskSenderConfig;
  private readonly timeouts: TimeoutMonitor;
  private readonly ledger: SendTarget;

  constructor(config: TaskSenderConfig, timeouts: TimeoutMonitor, ledger: SendTarget) {
    this.config = config;
    this.timeouts = timeouts;
    this.ledger = ledger;
  }

  send(command: Command & { type: 'lease' }, ports: FeedPorts | undefined): void {
    const { worker, feed, first, tasks, credit } = command;
    const { config, ledger } = this;
    const { clock, watch } = config;
    const now = clock.now();
    ledger.record({ type: 'sending', tasks, at: now });
    const timeout = shortestTimeout(tasks);
    if (timeout !== undefined) this.timeouts.arm(now + timeout);
    const timed = timeout !== undefined || ports?.timed || watch?.wantsTimes || false;
    let frame = tasksFrame(first, tasks, timed, credit, watch?.carried(tasks));
    frame.solver = ports?.solver;
    try {
      if (ports?.payload || ledger.serializer)
        frame = { ...frame, values: tasks.map((task) => ledger.payloadOf(task)) };
      // A task that moves something travels alone.
      config.send(worker, frame, (tasks[0] as Task).moved);
    } catch (error) {
      if (tasks.length === 1) this.refuse(worker, frame, tasks[0] as Task, error, !!ports?.payload);
      // One of the tasks cannot be cloned. Send each one alone, so that only that task fails.
      else for (const [i, task] of tasks.entries()) this.send({ ...command, first: first + i, tasks: [task] }, ports);
    }
    const at = clock.now();
    ledger.record({ type: 'sent', feed, count: tasks.length, copyingMs: copyingMs(at - now, tasks), at });
  }

  /** Whether a task could not be sent. It gets no retry, because sending it would fail again. */
  hasRefused(task: Task): boolean {
    return this.refused.has(task);
  }

  /** Fails a task that cannot be sent, but not before the tasks that it would have waited for. */
  private refuse(worker: WorkerId, frame: TasksFrame, task: Task, thrown: unknown, hasPayload: boolean): void {
    const { state } = this.ledger;
    const cause = cloneError('task', frame.values[0], thrown);
    const { openLeases = [], firstOpenLease = 0 } = state.workers.get(worker) ?? {};
    const ahead = openLeases.slice(0, frame.first - firstOpenLease).filter(Boolean).length;
    // A queue may deliver a bad message again at once. The way through the worker lets the event loop turn.
    if (ahead >= state.concurrency || hasPayload) {
      this.refused.add(task);
      return this.config.send(worker, { ...frame, values: [undefined], refusal: encodeError(cause) }, undefined);
    }
    const failures = [{ position: 0, error: taskError(task, cause), retryAfterMs: undefined }];
    const rest = { children: undefined, ranMs: 0, times: undefined, unsent: true, at: this.config.clock.now() };
    this.ledger.apply({ type: 'answered', worker, leases: frame.first, values: [undefined], failures, ...rest });
  }
}

/** Tasks up to this size have few enough parts that their size tells how long they take to copy: at most `MS_PER_BYTE`. */
const SMALL_BYTES = 256;
const MS_PER_BYTE = 1e-5;
/** What a message may take beyond its copying, in ms: always, and if the thread that it wakes takes the processor. */
const MESSAGE_MS = 0.02;
const CONTEXT_SWITCH_MS = 8;

/** Returns how much of the time to send a batch was spent on its tasks. The rest is no reason for smaller batches. */
function copyingMs(ms: number, tasks: readonly Task[]): number {
  if (ms < MESSAGE_MS || ms > CONTEXT_SWITCH_MS) return ms;
  const bytes = estimateBytes((tasks[0] as Task).value);
  return bytes > SMALL_BYTES ? ms : Math.min(ms, tasks.length * bytes * MS_PER_BYTE);
}

/** Returns the shortest time limit of these tasks. */
function shortestTimeout(tasks: readonly Task[]): number | undefined {
  let shortest: number | undefined;
  for (let at = 0; at < tasks.length; at++) {
    const task = tasks[at] as Task;
    if (task.timeout !== undefined) shortest = Math.min(task.timeout, shortest ?? task.timeout);
  }
  return shortest;
}

/** Creates the frame that sends tasks to a worker. */
function tasksFrame(
  first: LeaseId,
  tasks: readonly Task[],
  timed: boolean,
  credit: number,
  carried?: readonly unknown[] | undefined,
): TasksFrame {
  const values: unknown[] = tasks.slice();
  const id = (tasks[0] as Task).id;
  let isConsecutive = true;
  let hasRetries = false;
  let hasDelivered = false;
  for (let at = 0; at < tasks.length; at++) {
    const task = tasks[at] as Task;
    values[at] = task.value;
    if (task.id !== id + at) isConsecutive = false;
    if (task.attempts > 0) hasRetries = true;
    if (task.several && task.several.delivered > 0) hasDelivered = true;
  }
  const attempts = hasRetries ? tasks.map((task) => task.attempts + 1) : undefined;
  const skips = hasDelivered ? tasks.map((task) => task.several?.delivered ?? 0) : undefined;
  const ids = isConsecutive ? id : tasks.map((task) => task.id);
  return {
    type: 'tasks',
    first,
    values,
    ids,
    attempts,
    timed,
    credit,
    skips,
    carried,
  };
}
