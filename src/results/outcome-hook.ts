import { warn } from '#platform';
import type { FailedAttempt, Outcome } from '../base/contract/outcome.js';
import type { Task } from '../base/contract/task.js';
import { describeThrown } from '../base/errors/describe-thrown.js';
import { CallQueue, type Calls } from './call-queue.js';
import { cancelledOutcome, type Delivery, doneOutcome, failedOutcome } from './delivery.js';

type Cancelled = Delivery['cancelled'];

/** The sink that the hook is the last step of. */
export interface HookOwner extends Pick<Calls<Delivery>, 'done' | 'resume'> {
  /** Set once nothing more is emitted. */
  muted(): Cancelled;
  /** Ends the stream. Returns false if it has an end already. */
  fail(error: unknown, about: Delivery | undefined): boolean;
}

/**
 * Tells `onOutcome` of each task exactly once, however the stream ends. In doubt a task counts as cancelled: a broker
 * then delivers it again, while a wrong `done` would lose it.
 */
export class OutcomeHook implements Calls<Delivery> {
  readonly done: HookOwner['done'];
  readonly resume: HookOwner['resume'];
  private readonly onOutcome: (outcome: Outcome<unknown, unknown>) => unknown;
  private readonly owner: HookOwner;
  private readonly isOrdered: boolean;
  private readonly inTurn: CallQueue<Delivery>;
  /** Outcomes that must not wait. */
  private readonly atOnce: CallQueue<Outcome<unknown, unknown>>;
  /** The ends of tasks that are on their way here. */
  private readonly untold = new Set<Delivery>();
  /** Tasks of which an earlier result was not processed. */
  private readonly incomplete = new WeakMap<Task, Cancelled>();
  /** The first cancelled task of an ordered stream. An offset behind it must not be committed. */
  private gap: Delivery | undefined;
  private givenUp: Cancelled;
  private hasWarned = false;

  constructor(onOutcome: OutcomeHook['onOutcome'], owner: HookOwner, concurrency: number, isOrdered: boolean) {
    this.onOutcome = onOutcome;
    this.owner = owner;
    this.done = owner.done;
    this.resume = owner.resume;
    this.isOrdered = isOrdered;
    this.inTurn = new CallQueue<Delivery>(this, isOrdered ? 1 : concurrency, false);
    const threw = (_: unknown, error: unknown) => this.threw(undefined, error);
    this.atOnce = new CallQueue<Outcome<unknown, unknown>>(
      { call: onOutcome, threw, done: () => undefined, resume: owner.resume },
      Infinity,
      false,
    );
  }

  get isIdle(): boolean {
    return this.givenUp !== undefined || (this.untold.size === 0 && this.inTurn.isIdle && this.atOnce.isIdle);
  }

  /** Registers a delivery before it is processed. */
  expect(delivery: Delivery): void {
    this.spreadCancel(delivery);
    if (delivery.kind !== 'part') this.untold.add(delivery);
    if (this.givenUp) this.giveUp(this.givenUp.reason);
  }

  /** Takes a delivery that was processed. */
  push(delivery: Delivery): void {
    this.inTurn.push(delivery);
    this.inTurn.work();
  }

  /** Tells of tasks that never entered the queue. They take no room, so nothing would limit a queue of them. */
  drop(values: readonly unknown[], reason: unknown): void {
    for (const value of values)
      this.atOnce.push(cancelledOutcome({ value, index: -1, attempts: 0, leasedAt: 0, queuedAt: 0 }, reason));
    this.atOnce.work();
  }

  /** Waits for no call any more, and tells of the remaining tasks at once. */
  giveUp(reason: unknown): void {
    this.givenUp = { reason };
    for (const { task } of this.untold) this.atOnce.push(cancelledOutcome(task, reason));
    this.untold.clear();
    this.atOnce.work();
  }

  call(delivery: Delivery): unknown {
    const { task, kind, value, worker, ranMs } = delivery;
    // The hook may be what saves a result, and that must not begin after the end.
    if (!delivery.isHandled) delivery.cancelled ??= this.owner.muted();
    this.spreadCancel(delivery);
    if (!this.untold.delete(delivery)) return undefined;
    if (delivery.cancelled) return this.onOutcome(cancelledOutcome(task, delivery.cancelled.reason));
    if (kind === 'failure') return this.onOutcome(failedOutcome(task, value as FailedAttempt));
    return this.onOutcome(doneOutcome(task, value, worker, ranMs));
  }

  threw(delivery: Delivery | undefined, error: unknown): void {
    if (!this.owner.fail(error, delivery) && !this.hasWarned) {
      this.hasWarned = true;
      warn(`onOutcome threw while its stream ended: ${describeThrown(error)}`);
    }
    if (!delivery) return;
    delivery.cancelled ??= { reason: error };
    this.spreadCancel(delivery);
  }

  /** Cancels a delivery that depends on a cancelled one, and remembers it for those that depend on it. */
  private spreadCancel(delivery: Delivery): void {
    const { task } = delivery;
    const isBehindGap = this.gap !== undefined && task.seq > this.gap.task.seq;
    delivery.cancelled ??= isBehindGap ? this.gap?.cancelled : task.several && this.incomplete.get(task);
    if (!delivery.cancelled) return;
    if (delivery.kind === 'part') this.incomplete.set(task, delivery.cancelled);
    if (this.isOrdered && !isBehindGap) this.gap = delivery;
  }
}
