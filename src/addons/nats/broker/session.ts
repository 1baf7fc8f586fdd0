import type { ConnectionOptions, Msg, NatsConnection, PublishOptions, Subscription } from '@nats-io/transport-node';
import { createInbox } from '#nats-client';
import { ConnectionError } from '../nats-errors.js';

/** A host talks to ever new controllers, so it cannot remember all subjects. */
const REMEMBERED_SUBJECTS = 4_096;
const FLUSH_TIMEOUT_MS = 2_000;

/** What one client publishes and listens to, on a connection that others may use too. */
export class Session {
  state: 'connected' | 'reconnecting' | 'closed';
  readonly fail: (error: unknown) => void;
  private readonly nc: NatsConnection;
  private readonly hadJetStream: boolean;
  private readonly subscriptions = new Set<Subscription>();
  private readonly published = new Set<string>();

  constructor(nc: NatsConnection, fail: (error: unknown) => void) {
    this.nc = nc;
    this.fail = fail;
    this.state = nc.info ? 'connected' : 'reconnecting';
    this.hadJetStream = nc.info?.jetstream === true;
  }

  /** Whether the server has come back without JetStream. In a cluster, another server may have it. */
  get hasLostJetStream(): boolean {
    const { info } = this.nc;
    return this.hadJetStream && info !== undefined && !info.jetstream && !info.cluster;
  }

  /** Returns a new subject for replies. */
  inbox(): string {
    return createInbox((this.nc as { options?: ConnectionOptions }).options?.inboxPrefix);
  }

  publish(subject: string, data: Uint8Array | string, options?: PublishOptions): void {
    if (this.state !== 'connected') return;
    if (this.published.size === REMEMBERED_SUBJECTS) this.published.clear();
    this.published.add(subject);
    try {
      this.nc.publish(subject, data, options);
    } catch (cause) {
      this.failSoon(`cannot publish to ${subject}`, cause as Error);
    }
  }

  hasPublished(subject: string): boolean {
    return this.published.has(subject);
  }

  /** Returns what stops it. `advice` is for the error, if the server refuses. */
  subscribe(
    subject: string,
    receive: (message: Msg) => void,
    advice = 'check the permissions of this user',
  ): () => void {
    if (this.state === 'closed') return () => undefined;
    const refused = (cause: Error): void => this.failSoon(`cannot subscribe to ${subject}: ${advice}`, cause);
    const callback = (error: Error | null, message: Msg): void => {
      if (error) return refused(error);
      try {
        receive(message);
      } catch (thrown) {
        // If this reached the client, it would stop reading from its socket.
        this.fail(thrown);
      }
    };
    try {
      const subscription = this.nc.subscribe(subject, { callback });
      this.subscriptions.add(subscription);
      return () => {
        if (this.subscriptions.delete(subscription)) subscription.unsubscribe();
      };
    } catch (cause) {
      refused(cause as Error);
      return () => undefined;
    }
  }

  /** Resolves when all that was on its way to the server or from it has arrived, or is lost. */
  roundTrip(): Promise<void> {
    return this.nc.flush().catch(() => undefined);
  }

  /** Stops listening at once. Resolves when the server has what was published, or does not answer. */
  async close(): Promise<void> {
    const wasConnected = this.state === 'connected' && !this.nc.isClosed();
    this.state = 'closed';
    for (const subscription of this.subscriptions) subscription.unsubscribe();
    this.subscriptions.clear();
    if (!wasConnected) return;
    let timer: NodeJS.Timeout | undefined;
    await new Promise((resolve) => {
      timer = setTimeout(resolve, FLUSH_TIMEOUT_MS);
      void this.roundTrip().then(resolve);
    });
    clearTimeout(timer);
  }

  private failSoon(what: string, cause: Error): void {
    const isClosed = this.nc.isClosed() || this.nc.isDraining();
    const error = isClosed ? closedError(cause) : new ConnectionError(`${what} (${cause.message})`, { cause });
    queueMicrotask(() => this.fail(error));
  }
}

export const closedError = (cause: unknown): ConnectionError =>
  new ConnectionError(`the connection to NATS was closed${cause instanceof Error ? ` (${cause.message})` : ''}`, {
    cause,
  });
