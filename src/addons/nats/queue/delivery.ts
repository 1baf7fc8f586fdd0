// One delivery of a queue's task to this process, and the ways to settle it.

import type { MsgHdrs } from '@nats-io/transport-node';
import { incomingTraces, type Outcome } from '../../../task.js';
import { Claim, type ConsumerFailure } from '../../pool-api.js';
import type { FetchedMessage } from '../fetch-loop.js';
import type { DeadLetterError, QueueMessage } from './options.js';
import { NO_HISTORY, type QueueStore, type TaskHistory } from './store.js';
import { readTraceHeaders } from './trace-headers.js';

/** Returned tasks go before new ones, so the pause of a dead letter that finds no room grows by this each time. */
const NO_ROOM_STEP_MS = 250;

interface DeliveryOwner {
  /** The pool has settled the task. */
  onOutcome(delivery: Delivery, outcome: Outcome<unknown, unknown>): Promise<void> | undefined;
  /** The consumer has processed, dropped or failed on the results of the task. */
  onConsumed(delivery: Delivery, isDone: boolean, failure: ConsumerFailure | undefined): void;
}

/**
 * One delivery of a task. Each way of settling it writes to the store before its `ack` or `nak`, so a crash in
 * between repeats the task instead of losing it.
 */
export class Delivery {
  readonly fetched: FetchedMessage;
  readonly owner: DeliveryOwner;
  /** Held by the task until it has an outcome, and by each of its results. */
  readonly claim: Claim;
  /** What happened in earlier deliveries. It is valid once `isLoaded` is set. */
  history: TaskHistory = NO_HISTORY;
  isLoaded: boolean;
  /** Whether the backoff of the fetch loop already knows that the task has failed. */
  isFailureCounted = false;
  /** Whether the task was cancelled because a callback such as `processResult` threw, for any task. */
  hasCallbackFailed = false;
  private readonly store: QueueStore;
  /** The history that was last read or passed to `write`. `NO_HISTORY` stands for the absence of a record. */
  private stored = NO_HISTORY;
  private lastWrite: Promise<void> | undefined;

  constructor(fetched: FetchedMessage, store: QueueStore, owner: DeliveryOwner) {
    this.fetched = fetched;
    this.store = store;
    this.owner = owner;
    this.claim = new Claim((isDone, failure) => owner.onConsumed(this, isDone, failure));
    // A first delivery cannot have a history, so there is nothing to read.
    this.isLoaded = fetched.deliveries === 1;
  }

  /** Whether the task has been redelivered so often that it may be what crashes its consumers. */
  get isSuspect(): boolean {
    return this.fetched.deliveries - this.history.exemptDeliveries >= this.store.options.maxDeliveries;
  }

  /** Reads the task's history from the store, and sets `isLoaded`. */
  async load(): Promise<void> {
    const history = await this.store.readHistory(this.fetched);
    // Two reads overlap if `handOff` is called during the first. Only the first answer is used, because a `write` may
    // have changed `stored` by the time of the second.
    if (!this.isLoaded) {
      this.history = history ?? NO_HISTORY;
      this.stored = this.history;
    }
    this.isLoaded = true;
  }

  /** Sets the history that the next delivery finds if this process dies now. */
  record(changes: Partial<TaskHistory>): Promise<void> | undefined {
    return this.write({ ...this.history, ...changes });
  }

  /**
   * Deletes the history, then acknowledges the message. Without a history, that is synchronous and returns undefined.
   */
  ack(): Promise<void> | undefined {
    const written = this.write(NO_HISTORY);
    if (!written) this.fetched.ack();
    return written?.then(() => this.fetched.ack());
  }

  /** Returns the task to the queue. The delivery counts towards `maxDeliveries`, unless `changes` exempts it. */
  async requeue(changes?: Partial<TaskHistory>, delay?: number): Promise<void> {
    // Without changes, the history is restored to what this delivery found, which undoes any `record`.
    await (changes ? this.record(changes) : this.write(this.history));
    this.fetched.nak(delay);
  }

  /** Returns the task to the queue for another attempt after `delay` milliseconds. */
  retry(attempts: number, delay: number): Promise<void> {
    return this.requeue({ attempts, exemptDeliveries: this.history.exemptDeliveries + 1 }, delay);
  }

  /** Returns a task that is not at fault, so that this delivery does not count towards `maxDeliveries`. */
  async handOff(): Promise<void> {
    if (!this.isLoaded) await this.load();
    const { failure, exemptDeliveries } = this.history;
    // A task with a `failure` only waits for room for its dead letter, so its count no longer matters.
    return this.requeue(failure ? undefined : { exemptDeliveries: exemptDeliveries + 1 });
  }

  /**
   * Stores a dead letter, and acknowledges the task. If the server has no room, the task returns to the queue with a
   * growing delay. This process then remembers `failure`, so that it retries only the dead letter on a redelivery.
   */
  async deadLetter(failure: DeadLetterError): Promise<void> {
    const { store, fetched } = this;
    if (await store.addDeadLetter(fetched, failure)) return this.ack();
    // This undoes any `record` of this delivery, such as `isRunningAlone`.
    await this.write(this.history);
    store.remember(fetched.id, { ...this.history, failure });
    fetched.nak(NO_ROOM_STEP_MS * fetched.deliveries);
  }

  /**
   * Replaces the stored history, or deletes it for `NO_HISTORY`. Writes run in order, and an unchanged history is not
   * written again. Returns undefined if this delivery has never had to write.
   */
  private write(history: TaskHistory): Promise<void> | undefined {
    // The write of this same history may still be in flight, and the caller's `ack` or `nak` has to wait for it.
    if (history === this.stored) return this.lastWrite;
    const { store, fetched, stored: previous } = this;
    this.stored = history;
    const send = async (): Promise<void> => {
      if (history === NO_HISTORY) return store.deleteHistory(fetched);
      const isStored = await store.writeHistory(fetched, history);
      if (isStored || !previous.isRunningAlone) return;
      // The server had no room for the new history, so it still has the old one, whose `isRunningAlone` would make the
      // next consumer assume a crash. Delete it. `deleteHistory` also erases the new history from memory, so restore
      // that.
      await store.deleteHistory(fetched);
      store.remember(fetched.id, history);
    };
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
    const { subject, sequence, deliveries, headers: messageHeaders } = delivery.fetched;
    this.data = data;
    this.subject = subject;
    this.sequence = sequence;
    this.deliveries = deliveries;
    this.headers = messageHeaders;
    this.#delivery = delivery;
    // If the publisher has sent a trace context, this makes it available for tracing the task.
    incomingTraces.set(this, readTraceHeaders(messageHeaders));
  }

  static deliveryOf(task: unknown): Delivery {
    return (task as Message).#delivery;
  }
}

/** The `onOutcome` option of every consumer. It settles the message of the task. */
export function onOutcome(outcome: Outcome<QueueMessage<unknown>, unknown>): Promise<void> | undefined {
  const delivery = Message.deliveryOf(outcome.task);
  return delivery.owner.onOutcome(delivery, outcome);
}
