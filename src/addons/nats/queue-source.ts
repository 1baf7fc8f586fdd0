import type { JsMsg } from '@nats-io/jetstream';
import { warn } from '#platform';
import type { Outcome } from '../../base/contract/outcome.js';
import type { Ticket } from '../../base/contract/pipeline.js';
import type { Source, SourceSink, SourceStartOptions, Stage } from '../../base/contract/source.js';
import { describeThrown } from '../../base/errors/describe-thrown.js';
import { RearguardError } from '../../base/errors/error-classes.js';
import { originalError } from '../../base/errors/original-error.js';
import { isAbortError, onAbort } from '../../base/interop/abort-listeners.js';
import { Claim } from '../../base/interop/claim.js';
import type { Clients, QueueLink } from './queue-link.js';
import { FETCH_MS, idOf, type QueueStore } from './queue-store.js';
import type { ConsumeOptions, QueueDeadLetter, QueueMessage } from './queue-types.js';

/** The client gives a fetch up if nothing arrives for as long as it lasts. On a slow line, a large message needs more. */
const LONGEST_FETCH_MS = 4_000;
const SMALL_BYTES = 2 ** 16;
/** Beyond a task for each slot, a consumer holds about what it finishes in this time. */
const AHEAD_MS = 200;
/** Tasks that begin to wait for a retry leave a slot without a word, so the room is also checked this often. */
const LOOK_MS = 100;
/** The server cuts off a client that it has to send 64 MiB. */
const FETCH_BYTES = 8 * 2 ** 20;

const UNHEARD =
  'tasks of a queue are done and not acknowledged: the pool needs the onOutcome of consume(). If you have one of your own, call that of the queue in it';
const LOST = {
  name: 'ConsumerLostError',
  message: 'it was delivered again and again, and its consumer was lost while it ran alone',
};

/** A message from its arrival until it is acknowledged or given back. */
interface Held {
  readonly id: string;
  /** Its latest delivery. */
  message: JsMsg;
  hasTrial: boolean;
  /** Its outcome holds this, and so does each of its results. */
  readonly claim: Claim;
}

/** What the pool gets. Its way back is private, so that it can be printed and compared. */
export class Delivery implements QueueMessage<unknown> {
  readonly data: unknown;
  readonly subject: string;
  readonly sequence: number;
  readonly deliveries: number;
  readonly headers: JsMsg['headers'];
  readonly #held: Held;
  readonly #source: QueueSource;

  constructor(data: unknown, held: Held, source: QueueSource) {
    const { subject, info, headers } = held.message;
    this.data = data;
    this.subject = subject;
    this.sequence = info.streamSequence;
    this.deliveries = info.deliveryCount;
    this.headers = headers;
    this.#held = held;
    this.#source = source;
  }

  static ticket(task: unknown): Ticket | undefined {
    return task instanceof Delivery ? task.#held.claim.join(undefined) : undefined;
  }

  static settle(outcome: Outcome<QueueMessage<unknown>, unknown>): Promise<void> | undefined {
    const delivery = outcome.task as Delivery;
    return delivery.#source.settle(delivery.#held, outcome);
  }
}

/** One run of a consumer: a loop of short fetches, on the credit of a pool. */
export class QueueSource implements Source {
  readonly dropped = 0;
  private readonly link: QueueLink;
  private readonly store: QueueStore;
  private readonly sources: Set<QueueSource>;
  private readonly options: ConsumeOptions;
  private readonly sink: SourceSink<unknown>;
  private readonly stage: Stage | undefined;
  private readonly stopTimeout: number;
  private readonly stopped = new AbortController();
  private readonly stopListening: () => void;
  private readonly fetching: Promise<void>;
  private consumer: Awaited<ReturnType<QueueStore['consumer']>> | undefined;
  private readonly held = new Map<string, Held>();
  /** Held and done. The consumer is not through with their results. */
  private readonly untaken = new Set<Held>();
  /** Held, and not handed to the pool yet. */
  private waiting: Held[] = [];
  /** The message that runs alone, or is being made a dead letter. Nothing else is handed over meanwhile. */
  private alone: Held | undefined;
  private releasing: Promise<void> | undefined;
  private isReleased = false;
  private credits = 0;
  /** Short tasks that were finished of late. It decays, so it is the rate times `AHEAD_MS`. */
  private recent = 0;
  private recentAt = 0;
  private receivedAt = 0;
  private largest = 1;
  private fetchMs = FETCH_MS;
  /** An outcome has come, or a warning has said that none does. */
  private isHeard = false;
  private isHandOverDue = false;
  private wake: (() => void) | undefined;
  private keepAlive: NodeJS.Timeout | undefined;

  constructor(
    { link, store, sources }: { link: QueueLink; store: QueueStore; sources: Set<QueueSource> },
    options: ConsumeOptions,
    sink: SourceSink<unknown>,
    { stage, stopTimeout = 5_000 }: Partial<SourceStartOptions> = {},
  ) {
    this.link = link;
    this.store = store;
    this.sources = sources.add(this);
    this.options = options;
    this.sink = sink;
    this.stage = stage;
    this.stopTimeout = stopTimeout;
    this.stopListening = onAbort(link.signal, (error) => this.fail(error));
    this.fetching = this.fetchAll().catch((error) => this.fail(error));
  }

  request(count: number): void {
    this.credits += count;
    this.handOverSoon();
  }

  close(): void {
    this.stopped.abort();
    this.stopListening();
    this.wake?.();
  }

  /** Read once the pool has told of all its tasks. */
  get released(): Promise<void> {
    this.releasing ??= new Promise<void>((resolve) => {
      const timer = setTimeout(resolve, this.stopTimeout);
      void this.fetching.then(async () => {
        while (this.unfinished > 0) await new Promise<void>((wake) => (this.wake = wake));
        await this.link.flush();
        resolve(clearTimeout(timer));
      });
    }).then(() => {
      this.isReleased = true;
      this.leaveIfIdle();
    });
    return this.releasing;
  }

  /** Cancels the tasks of the pool, and resolves once they are given back. */
  cancel(reason: Error): Promise<void> {
    if (this.held.size > 0 && !this.releasing) this.stage?.cancel(reason);
    this.fail(reason);
    for (const held of this.untaken) this.taken(held, false);
    return this.released;
  }

  settle(held: Held, outcome: Outcome<unknown, unknown>): Promise<void> | undefined {
    this.isHeard = true;
    // Beside a long task a round trip is nothing, and another consumer may be free sooner.
    if (outcome.ranMs < AHEAD_MS) this.recent++;
    if (outcome.status === 'done' && !held.hasTrial) return void this.awaitConsumer(held);
    if (outcome.status === 'done') return this.store.endTrial(held.message).then(() => this.awaitConsumer(held));
    if (outcome.status === 'failed') return this.finish(held, plainError(originalError(outcome.error)));
    // Only what a function of the user throws, such as `key` or `processResult`, can be the fault of the message.
    const { reason } = outcome;
    const isInnocent = this.stage?.isAborted || isAbortError(reason) || reason instanceof RearguardError;
    return held.hasTrial && !isInnocent ? this.finish(held, plainError(reason)) : this.giveBack(held);
  }

  /** An operator such as `bufferCount` may keep a result until more come. So no other task may wait for it. */
  private awaitConsumer(held: Held): void {
    held.hasTrial = false;
    if (this.alone === held) this.alone = undefined;
    this.untaken.add(held);
    held.claim.release(true);
    this.handOverSoon();
  }

  private taken(held: Held, isDone: boolean): void {
    if (!this.untaken.delete(held)) return;
    if (isDone) this.release(held, 'ack');
    else void this.giveBack(held);
    this.leaveIfIdle();
  }

  /** A loop may still be at work on results when the stream has ended. */
  private leaveIfIdle(): void {
    if (!this.isReleased || this.untaken.size > 0) return;
    clearInterval(this.keepAlive);
    this.sources.delete(this);
  }

  private get unfinished(): number {
    return this.held.size - this.untaken.size;
  }

  private get isOpen(): boolean {
    return !this.stopped.signal.aborted;
  }

  private fail(error: unknown): void {
    if (!this.isOpen) return;
    this.close();
    this.sink.fail(error);
  }

  private async fetchAll(): Promise<void> {
    try {
      await this.link.ask('consume', (clients) => this.attach(clients), this.stopped.signal);
      while (this.isOpen) {
        if (this.room() > 0) {
          await this.link.ask('consume', (clients, hasFailed) => this.fetch(clients, hasFailed), this.stopped.signal);
          continue;
        }
        const timer = setTimeout(() => this.wake?.(), LOOK_MS);
        await new Promise<void>((resolve) => (this.wake = resolve));
        clearTimeout(timer);
      }
    } finally {
      for (const held of this.waiting.splice(0)) this.release(held, 'nak');
    }
  }

  private async attach(clients: Clients): Promise<void> {
    const before = this.consumer?.ackWait;
    this.consumer = await this.store.consumer(clients);
    if (this.consumer.ackWait === before || !this.isOpen) return;
    clearInterval(this.keepAlive);
    this.keepAlive = setInterval(() => {
      for (const { message } of this.held.values()) tell(message, 'working');
      if (this.isHeard || !this.stage?.hasOutcomesTaken) return;
      this.isHeard = true;
      warn(UNHEARD);
    }, this.consumer.ackWait / 4).unref();
  }

  /** Returns how many messages to ask for. What waits here, other consumers cannot have. */
  private room(): number {
    if (this.alone || this.waiting.length > 0) return 0;
    const now = performance.now();
    this.recent *= Math.exp((this.recentAt - now) / AHEAD_MS);
    this.recentAt = now;
    const vacancies = this.stage?.vacancies ?? 0;
    const room = Math.min(this.credits, vacancies + Math.floor(this.recent));
    // While the workers have enough, few large fetches cost less than many small ones.
    if (2 * room < -vacancies) return 0;
    return Math.min(room, this.consumer?.maxBatch ?? 1, Math.ceil(FETCH_BYTES / this.largest));
  }

  private async fetch(clients: Clients, hasFailed: boolean): Promise<void> {
    if (hasFailed) await this.attach(clients);
    const count = this.room();
    if (count <= 0 || !this.isOpen || !this.consumer) return;
    const { handle, ackWait, maxFetchMs } = this.consumer;
    const messages = await handle.fetch({ max_messages: count, expires: Math.min(this.fetchMs, maxFetchMs) });
    // While the client reconnects, a fetch neither ends nor fails.
    let seen = 0;
    let received = 0;
    const watchdog = setInterval(() => {
      if (received === seen) messages.stop(new Error('the server does not answer'));
      seen = received;
    }, 2 * this.fetchMs);
    this.largest = Math.ceil(this.largest / 2);
    try {
      // Leaving this loop early would strand the messages that are under way.
      for await (const message of messages) {
        received++;
        this.receive(message);
      }
      if (this.largest < SMALL_BYTES) this.fetchMs = FETCH_MS;
    } catch (error) {
      this.fetchMs = Math.min(2 * this.fetchMs, LONGEST_FETCH_MS);
      throw error;
    } finally {
      clearInterval(watchdog);
    }
    this.handOver();
    if (received > 0) this.receivedAt = performance.now();
    if (!this.options.untilEmpty || this.unfinished > 0 || !this.isOpen) return;
    const { num_pending, num_ack_pending } = await handle.info();
    // Two consumers whose operators keep results until the end would wait for each other.
    const isStuck = this.untaken.size > 0 && received === 0 && performance.now() - this.receivedAt > ackWait;
    if (num_pending > 0 || (num_ack_pending > this.untaken.size && !isStuck) || !this.isOpen) return;
    this.close();
    this.sink.end();
  }

  private receive(message: JsMsg): void {
    const id = idOf(message);
    const known = this.held.get(id);
    // After an outage, the server may deliver what is still here.
    if (known) {
      known.message = message;
      return;
    }
    const held: Held = { id, message, hasTrial: false, claim: new Claim((isDone) => this.taken(held, isDone)) };
    this.held.set(id, held);
    this.waiting.push(held);
    this.largest = Math.max(this.largest, message.data.length);
    this.handOverSoon();
  }

  /** Messages that came together enter the pool together. */
  private handOverSoon(): void {
    if (this.isHandOverDue) return;
    this.isHandOverDue = true;
    process.nextTick(() => {
      this.isHandOverDue = false;
      this.handOver();
      this.wake?.();
    });
  }

  private handOver(): void {
    const tasks: Delivery[] = [];
    const { waiting } = this;
    let taken = 0;
    while (this.isOpen && !this.alone && taken < waiting.length && tasks.length < this.credits) {
      const held = waiting[taken] as Held;
      const isSuspect = held.message.info.deliveryCount >= this.link.options.maxDeliveries;
      if (isSuspect && this.unfinished > waiting.length - taken) break;
      taken++;
      if (isSuspect) this.setAside(held, () => this.tryAlone(held));
      else this.decode(held, tasks);
    }
    waiting.splice(0, taken);
    this.deliver(tasks);
  }

  private deliver(tasks: Delivery[]): void {
    this.credits -= tasks.length;
    if (tasks.length > 0) this.sink.next(tasks);
  }

  private decode(held: Held, tasks: Delivery[]): void {
    try {
      tasks.push(new Delivery(this.link.options.codec.decode(held.message.data), held, this));
    } catch (error) {
      this.setAside(held, () => this.reject(held, plainError(error)));
    }
  }

  private setAside(held: Held, work: () => Promise<void>): void {
    this.alone = held;
    work().catch((error) => this.fail(error));
  }

  /** The count of deliveries proves nothing: it also grows by give-backs, and by deaths that a neighbour has caused. */
  private async tryAlone(held: Held): Promise<void> {
    held.hasTrial = true;
    if (!(await this.store.beginTrial(held.message))) return this.reject(held, LOST);
    if (!this.isOpen) return this.giveBack(held);
    const tasks: Delivery[] = [];
    this.decode(held, tasks);
    this.deliver(tasks);
  }

  private async reject(held: Held, error: QueueDeadLetter<unknown>['error']): Promise<void> {
    const { data: bytes, info } = held.message;
    await this.finish(held, error);
    if (this.options.onRejected) return this.options.onRejected({ bytes, error, deliveries: info.deliveryCount });
    const { name } = this.link.options;
    warn(`message ${info.streamSequence} of the queue ${name} is a dead letter: ${error.name}: ${error.message}`);
  }

  /** The dead letter is stored first: a crash in between repeats the task, and does not lose it. */
  private async finish(held: Held, error: QueueDeadLetter<unknown>['error']): Promise<void> {
    const { message } = held;
    await this.store.addDead(message, { error, deliveries: message.info.deliveryCount });
    if (held.hasTrial) await this.store.endTrial(message);
    this.release(held, 'ack');
  }

  private async giveBack(held: Held): Promise<void> {
    if (held.hasTrial) await this.store.endTrial(held.message);
    // A fetch that is still open would get the message again.
    if (!this.isOpen) void this.fetching.then(() => this.release(held, 'nak'));
    else this.release(held, 'nak');
  }

  private release(held: Held, how: 'ack' | 'nak'): void {
    this.held.delete(held.id);
    tell(held.message, how);
    if (this.alone === held) this.alone = undefined;
    this.handOverSoon();
  }
}

/** If it is lost, the server delivers the message again. A closed connection is reported by the next fetch. */
function tell(message: JsMsg, what: 'ack' | 'nak' | 'working'): void {
  try {
    message[what]();
  } catch {}
}

const plainError = (thrown: unknown): QueueDeadLetter<unknown>['error'] =>
  thrown instanceof Error
    ? { name: String(thrown.name), message: String(thrown.message) }
    : { name: 'Error', message: describeThrown(thrown) };
