import type { MsgHdrs } from '@nats-io/transport-node';
import { Claim } from '../../../base/interop/claim.js';
import type { Outcome } from '../../../base/types/outcome.js';
import type { ConsumerFailure } from '../../../base/types/pipeline.js';
import type { Lease } from '../lease.js';
import type { QueueStore, TaskHistory } from './store.js';
import type { QueueDeadLetter, QueueMessage } from './types.js';

const NO_HISTORY: TaskHistory = { attempts: 0, exemptDeliveries: 0, consumerFailures: 0, isRunningAlone: false };

interface DeliveryOwner {
  /** The pool has settled the task. */
  onOutcome(delivery: Delivery, outcome: Outcome<unknown, unknown>): Promise<void> | undefined;
  /** The consumer has processed, dropped or failed on the results of the task. */
  onConsumed(delivery: Delivery, isDone: boolean, failure: ConsumerFailure | undefined): void;
}

/**
 * One delivery of a task. Each way of settling it writes to the store before it releases the lease, so a crash in
 * between repeats the task instead of losing it.
 */
export class Delivery {
  readonly lease: Lease;
  readonly owner: DeliveryOwner;
  /** Held by the task until it has an outcome, and by each of its results. */
  readonly claim: Claim;
  /** What happened in earlier deliveries. It is valid once `isLoaded` is set. */
  history: TaskHistory = NO_HISTORY;
  isLoaded: boolean;
  /** Whether the backoff already knows that this delivery has failed. */
  isFailureCounted = false;
  private readonly store: QueueStore;
  private stored = NO_HISTORY;
  private lastWrite: Promise<void> | undefined;

  constructor(lease: Lease, store: QueueStore, owner: DeliveryOwner) {
    this.lease = lease;
    this.store = store;
    this.owner = owner;
    this.claim = new Claim((isDone, failure) => owner.onConsumed(this, isDone, failure));
    this.isLoaded = lease.deliveries === 1;
  }

  /** Whether the task has been redelivered so often that it may be what crashes its consumers. */
  get isSuspect(): boolean {
    return this.deliveriesLeft <= 0;
  }

  private get deliveriesLeft(): number {
    return this.store.options.maxDeliveries - (this.lease.deliveries - this.history.exemptDeliveries);
  }

  async load(): Promise<void> {
    this.stored = this.history = (await this.store.readHistory(this.lease)) ?? NO_HISTORY;
    this.isLoaded = true;
  }

  /** Sets the history that the next delivery finds if this process dies now. */
  record(changes: Partial<TaskHistory>): Promise<void> | undefined {
    return this.write({ ...this.history, ...changes });
  }

  /** Returns undefined if it was done synchronously, as it is for a task without a history. */
  ack(): Promise<void> | undefined {
    const written = this.write(NO_HISTORY);
    if (!written) this.lease.ack();
    return written?.then(() => this.lease.ack());
  }

  /** Returns the task to the queue. */
  async requeue(changes?: Partial<TaskHistory>, delay?: number): Promise<void> {
    await (changes ? this.record(changes) : this.write(this.history));
    this.lease.nak(delay);
  }

  /** Returns the task to the queue for another attempt after `delay` milliseconds. */
  retry(attempts: number, delay: number): Promise<void> {
    return this.requeue({ attempts, exemptDeliveries: this.history.exemptDeliveries + 1 }, delay);
  }

  /** Returns an unstarted task. To save a write, this is recorded only if it would make the task a suspect. */
  handOff(): Promise<void> {
    return this.requeue(
      this.isLoaded && this.deliveriesLeft <= 1 ? { exemptDeliveries: this.history.exemptDeliveries + 1 } : undefined,
    );
  }

  async deadLetter(error: QueueDeadLetter<unknown>['error']): Promise<void> {
    await this.store.addDeadLetter(this.lease, error);
    await this.ack();
  }

  private write(history: TaskHistory): Promise<void> | undefined {
    if (history === this.stored) return this.lastWrite;
    this.stored = history;
    const { store, lease } = this;
    const send = () => (history === NO_HISTORY ? store.deleteHistory(lease) : store.writeHistory(lease, history));
    this.lastWrite = this.lastWrite ? this.lastWrite.then(send) : send();
    return this.lastWrite;
  }
}

/** The task as the pool sees it. Its delivery is a private field, so that it can be printed and compared. */
export class Message implements QueueMessage<unknown> {
  readonly data: unknown;
  readonly subject: string;
  readonly sequence: number;
  readonly deliveries: number;
  readonly headers: MsgHdrs | undefined;
  readonly #delivery: Delivery;

  constructor(data: unknown, delivery: Delivery) {
    const { subject, sequence, deliveries, headers } = delivery.lease;
    this.data = data;
    this.subject = subject;
    this.sequence = sequence;
    this.deliveries = deliveries;
    this.headers = headers;
    this.#delivery = delivery;
  }

  static deliveryOf(task: unknown): Delivery {
    return (task as Message).#delivery;
  }
}

/** The `onOutcome` option of every consumer. */
export function onOutcome(outcome: Outcome<QueueMessage<unknown>, unknown>): Promise<void> | undefined {
  const delivery = Message.deliveryOf(outcome.task);
  return delivery.owner.onOutcome(delivery, outcome);
}
