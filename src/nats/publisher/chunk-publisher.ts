import type { JetStreamClient } from '@nats-io/jetstream';
import { asConnectionError, ReplacedError } from '../nats-errors.js';
import { REQUEST_MS, type Store } from '../store/run-streams.js';
import { isTransient, isWrongSequence, pause } from '../store/transient-errors.js';
import { GoBackN, UnexpectedSequence } from './go-back-n.js';

const MAX_IN_FLIGHT = 64;
const RETRY_MS = 50;
/** How long the stream may report fewer chunks than it has confirmed. During an election a server may answer that lags behind; one that has lost data stays behind. */
const LAG_TIMEOUT_MS = 30_000;

export interface PublishingEvents {
  /** Called after each reply of the server. More chunks may be stored. */
  stored(): void;
  failed(error: unknown): void;
}

/** Publishes chunks to the task stream in order. After a failure it asks the stream how far it is, and continues from there. */
export class ChunkPublisher {
  private readonly sender: GoBackN<Uint8Array>;
  private readonly js: JetStreamClient;
  private readonly store: Store;
  private readonly subject: string;
  private readonly events: PublishingEvents;
  /** The first chunk of this controller. No other controller may write, so if its first attempt is out of order, the tasks were pulled from the wrong position. */
  private readonly first: number;
  private firstAttempts = 0;
  private waiters: { readonly until: number; done(): void }[] = [];
  private isSyncing = false;
  private stopped = false;

  constructor(store: Store, subject: string, last: number, events: PublishingEvents) {
    this.js = store.js;
    this.store = store;
    this.subject = subject;
    this.sender = new GoBackN(last);
    this.first = last + 1;
    this.events = events;
  }

  /** Number of chunks of this run, including those of earlier controllers. */
  get last(): number {
    return this.sender.last;
  }

  get isSettled(): boolean {
    return this.sender.isSettled;
  }

  get unsettled(): number {
    return this.sender.unsettled;
  }

  push(chunk: Uint8Array): number {
    const seq = this.sender.push(chunk);
    this.send();
    return seq;
  }

  /** Resolves when all chunks that were pushed so far are stored. */
  settled(): Promise<void> {
    const until = this.sender.last;
    if (this.sender.lastStored >= until) return Promise.resolve();
    return new Promise((resolve) => this.waiters.push({ until, done: resolve }));
  }

  stop(): void {
    this.stopped = true;
  }

  private send(): void {
    if (this.stopped) return;
    for (let next = this.sender.next(MAX_IN_FLIGHT); next; next = this.sender.next(MAX_IN_FLIGHT)) {
      const { seq, item } = next;
      if (seq === this.first) this.firstAttempts++;
      this.js
        .publish(this.subject, item, { expect: { lastSequence: seq - 1 }, timeout: REQUEST_MS })
        .then(() => this.sender.confirm(seq))
        .catch((error: unknown) => this.publishFailed(seq, error))
        .finally(() => this.advance());
    }
  }

  private publishFailed(seq: number, error: unknown): void {
    this.sender.failed();
    const isStale = seq === this.first && this.firstAttempts === 1 && isWrongSequence(error);
    if (isStale)
      this.fail(
        new UnexpectedSequence(
          `there are more chunks than the ${seq - 1} that a server told of: start the controller again`,
        ),
      );
    else if (!isWrongSequence(error) && !isTransient(error)) this.fail(error);
  }

  private advance(): void {
    const { lastStored } = this.sender;
    const ready = this.waiters.filter(({ until }) => until <= lastStored);
    if (ready.length > 0) this.waiters = this.waiters.filter(({ until }) => until > lastStored);
    for (const { done } of ready) done();
    if (this.stopped) return;
    this.events.stored();
    if (this.sender.needsSync) this.syncWithStream();
    else this.send();
  }

  private async syncWithStream(): Promise<void> {
    if (this.isSyncing) return;
    this.isSyncing = true;
    const until = performance.now() + LAG_TIMEOUT_MS;
    while (!this.stopped) {
      await pause(RETRY_MS);
      try {
        const { last, subject } = await this.store.written();
        if (subject !== this.subject) throw new ReplacedError('another controller writes the tasks of this run');
        if (last < this.sender.lastStored && performance.now() < until) continue;
        this.sender.resync(last);
        break;
      } catch (error) {
        if (error instanceof UnexpectedSequence || !isTransient(error)) {
          this.fail(error);
          break;
        }
      }
    }
    this.isSyncing = false;
    this.advance();
  }

  private fail(error: unknown): void {
    if (this.stopped) return;
    this.stop();
    this.events.failed(asConnectionError(error, 'the tasks cannot be written'));
  }
}
