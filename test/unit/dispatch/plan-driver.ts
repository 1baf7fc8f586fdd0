import type { Task } from '../../../src/base/contract/task.js';
import type { KeyRules, QueueKind } from '../../../src/base/contract/task-queue.js';
import type {
  Children,
  Command,
  FailedAnswer,
  PlanEvent,
} from '../../../src/dispatch/plan/model/events-and-commands.js';
import {
  type Feed,
  type FeedConfig,
  newPlanState,
  type PlanConfig,
  type PlanState,
  type WorkerLedger,
} from '../../../src/dispatch/plan/model/plan-state.js';
import { plan } from '../../../src/dispatch/plan/plan.js';
import { FifoQueue } from '../../../src/dispatch/queue/fifo-queue.js';
import { makeQueue } from '../../../src/dispatch/queue/make-queue.js';

export const ONE_PER_KEY: KeyRules = { concurrency: 1, rate: undefined, fair: false };

/** An answer of a worker: `count` consecutive leases from `first`. Exceptions are listed by position. */
export interface Answering {
  readonly first: number;
  readonly count?: number;
  readonly failed?: readonly (readonly [position: number, retryAfterMs: number | undefined])[];
  readonly children?: readonly Children[];
  /** Run time of all tasks together. */
  readonly ranMs?: number;
}

/** A plan state with short methods for the events that change it. */
export class Planning {
  state: PlanState;

  constructor(config: Partial<PlanConfig> = {}) {
    this.state = newPlanState({
      concurrency: 1,
      batch: 1,
      stopTimeout: 5000,
      grace: 1000,
      canSeeRunning: true,
      ...config,
    });
  }

  apply(...events: PlanEvent[]): Command[] {
    const commands = plan(this.state, events);
    // No source has a task ready yet.
    for (const command of commands) if (command.type === 'pull') this.feed(command.feed).pendingPulls--;
    return commands;
  }

  open(
    id: number,
    { queueKind, ...config }: Partial<FeedConfig> & { queueKind?: QueueKind | undefined } = {},
  ): Command[] {
    const { timeout } = config;
    const hasTimeouts = timeout !== undefined;
    const limits = { maxUnsettled: 100, resultCapacity: 1000, maxAttempts: 3, timeout, hasTimeouts };
    const feed = { id, queue: queueKind ? makeQueue(queueKind, this.state) : new FifoQueue(), ...limits, ...config };
    return this.apply({ type: 'feed-opened', feed });
  }

  ready(worker: number): Command[] {
    return this.apply({ type: 'worker-ready', worker });
  }

  pulled(feed: number, ...values: unknown[]): Command[] {
    return this.apply({ type: 'pulled', feed, values, cancellable: true, at: 0 });
  }

  ended(feed: number): Command[] {
    return this.apply({ type: 'source-ended', feed });
  }

  answered(worker: number, { first, count = 1, failed, children, ranMs = count * 10 }: Answering): Command[] {
    const failures = failed?.map(
      ([position, retryAfterMs]): FailedAnswer => ({ position, error: new Error('no'), retryAfterMs }),
    );
    const values = Array.from({ length: count }, (_, i) => `result of lease ${first + i}`);
    return this.apply({
      type: 'answered',
      worker,
      leases: first,
      values,
      failures,
      children,
      ranMs,
      times: undefined,
      at: 0,
    });
  }

  lost(worker: number, running: readonly number[] | undefined, forced = false): Command[] {
    const loss = { reason: 'exited with code 3', exitCode: 3, cause: undefined, atStart: false, forced };
    return this.apply({ type: 'worker-lost', worker, running, loss, at: 0 });
  }

  /** Reports that the task of a lease has exceeded its timeout. */
  timedOut(worker: number, lease: number, retryAfterMs?: number, at = 0): Command[] {
    const error = new Error('too long');
    return this.apply({ type: 'timed-out', worker, lease, error, retryAfterMs, ranMs: 100, at });
  }

  feed(id: number): Feed {
    const feed = this.state.feeds.get(id);
    if (!feed) throw new Error(`feed ${id} is over`);
    return feed;
  }

  worker(id: number): WorkerLedger {
    const worker = this.state.workers.get(id);
    if (!worker) throw new Error(`worker ${id} is gone`);
    return worker;
  }
}

/** Returns the dispatched tasks by worker, as `1: a b`. */
export function leases(commands: readonly Command[]): string[] {
  return commands.flatMap((command) =>
    command.type === 'lease' ? [`${command.worker}: ${valuesOf(command.tasks)}`] : [],
  );
}

export const ofType = <K extends Command['type']>(
  commands: readonly Command[],
  type: K,
): Extract<Command, { type: K }>[] =>
  commands.filter((command): command is Extract<Command, { type: K }> => command.type === type);

export const valuesOf = (tasks: readonly Task[]): string => tasks.map(({ value }) => String(value)).join(' ');
