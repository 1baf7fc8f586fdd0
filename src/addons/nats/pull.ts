import type { ConsumerInfo } from '@nats-io/jetstream';
import type { ConnectionOptions, Msg, NatsConnection, Status, Subscription } from '@nats-io/transport-node';
import { nuid } from '#nats-client';
import { ConnectionError } from './errors.js';
import { NANOS_PER_MS } from './streams.js';

/** Well below the 64 MiB of unsent data at which the server disconnects a client. */
const MAX_PULL_BYTES = 8 * 2 ** 20;
/** The server counts a message's subjects against `max_bytes`, in addition to its payload. */
const SUBJECT_BYTES = 8_192;
const SILENCE_TIMEOUT_MS = 2_000;
const EXPIRED = 408;

interface PullRequest {
  readonly inbox: string;
  readonly batch: number;
  received: number;
  end(outcome: Error | 'full' | 'expired'): void;
}

/**
 * Sends JetStream pull requests, one at a time. The client's own `fetch()` limits either messages or bytes, but a pool
 * needs both limits. It also discards messages that arrive after a timeout, whereas this subscription stays open.
 */
export class PullSubscription {
  private readonly nc: NatsConnection;
  private readonly inbox: string;
  private readonly subscription: Subscription;
  private readonly events: AsyncIterable<Status> & { stop(): void };
  private request: PullRequest | undefined;
  private requestCount = 0;

  /** `onError` is called if the user lacks a permission. */
  constructor(
    nc: NatsConnection,
    consumer: ConsumerInfo,
    onMessage: (message: Msg) => void,
    onError: (error: Error) => void,
  ) {
    this.nc = nc;
    this.inbox = `${(nc as { options?: ConnectionOptions }).options?.inboxPrefix ?? '_INBOX'}.${nuid.next()}`;
    const fail = (cause: Error & { subject?: string }): void => {
      const message = `cannot use ${cause.subject}: check the permissions of this user (${cause.message})`;
      onError(new ConnectionError(message, { cause }));
      this.request?.end(cause);
    };
    this.subscription = nc.subscribe(`${this.inbox}.*`, {
      callback: (error, message) => {
        if (error) return fail(error);
        if (!message.reply) return this.onStatus(message);
        onMessage(message);
        if (this.request && ++this.request.received === this.request.batch) this.request.end('full');
      },
    });
    this.events = nc.status() as typeof this.events;
    void this.watchConnection(consumer, fail);
  }

  /** Requests up to `count` messages. Resolves with false when a limit is reached, or with true after `expires` ms. */
  pull({ stream_name, name, config }: ConsumerInfo, count: number, expires: number): Promise<boolean> {
    const inbox = `${this.inbox}.${++this.requestCount}`;
    const batch = Math.min(count, config.max_batch || Infinity);
    const bytes = Math.max(MAX_PULL_BYTES, (this.nc.info?.max_payload ?? 0) + SUBJECT_BYTES);
    const limits = { batch, max_bytes: Math.min(bytes, config.max_bytes || Infinity), expires: expires * NANOS_PER_MS };
    return new Promise((resolve, reject) => {
      this.nc.publish(`$JS.API.CONSUMER.MSG.NEXT.${stream_name}.${name}`, JSON.stringify(limits), { reply: inbox });
      // A server that restarts or loses its leadership forgets the request without answering it.
      let seen = 0;
      const watchdog = setInterval(() => {
        if (request.received === seen) request.end(new Error('the server is not responding'));
        seen = request.received;
      }, SILENCE_TIMEOUT_MS);
      const end: PullRequest['end'] = (outcome) => {
        clearInterval(watchdog);
        this.request = undefined;
        if (typeof outcome === 'string') resolve(outcome === 'expired');
        else reject(outcome);
      };
      const request: PullRequest = { inbox, batch, received: 0, end };
      this.request = request;
    });
  }

  close(): void {
    this.subscription.unsubscribe();
    this.events.stop();
  }

  private onStatus({ subject, headers }: Msg): void {
    const { request } = this;
    if (subject !== request?.inbox || !headers) return;
    const isFull = request.received > 0 && /Exceeds MaxBytes|Batch Completed/i.test(headers.description);
    if (isFull) request.end('full');
    else request.end(headers.code === EXPIRED ? 'expired' : new Error(`the server answered ${headers.status}`));
  }

  private async watchConnection({ stream_name, name }: ConsumerInfo, fail: (error: Error) => void): Promise<void> {
    for await (const event of this.events) {
      if (event.type === 'reconnect') this.request?.end(new Error('the connection was interrupted'));
      if (event.type !== 'error') continue;
      // A forbidden pull request or acknowledgement is reported only here.
      const { subject = '' } = event.error as { subject?: string };
      if (subject.startsWith('$JS.') && `${subject}.`.includes(`.${stream_name}.${name}.`)) fail(event.error);
    }
  }
}
