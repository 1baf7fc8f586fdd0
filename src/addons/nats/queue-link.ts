import type { JetStreamClient, JetStreamManager } from '@nats-io/jetstream';
import type { NatsConnection, Status } from '@nats-io/transport-node';
import { jetstream, jetstreamManager } from '#nats-jetstream';
import { warn } from '#platform';
import { describeThrown } from '../../base/errors/describe-thrown.js';
import { RearguardError } from '../../base/errors/error-classes.js';
import { onAbort } from '../../base/interop/abort-listeners.js';
import { dial, leaveServer, silentConnections, warnOfOutages } from './dial.js';
import { ConnectionError } from './nats-errors.js';
import type { CheckedQueue } from './queue-options.js';
import { checkServerVersion } from './server-version.js';

export const REQUEST_MS = 3_000;
const RETRY_MS = 250;
const NOTICE_MS = 3_000;
const RECONNECT_MS = 6_000;
const FLUSH_MS = 2_000;

/** Codes of JetStream. The first has the status of a bad request, but passes; the second is the other way round. */
const NO_PEERS = 10_005;
const NOT_CLUSTERED = 10_074;

export interface Clients {
  readonly nc: NatsConnection;
  readonly js: JetStreamClient;
  readonly jsm: JetStreamManager;
}

/** The connection of a queue. It repeats each request until it succeeds or cannot, and warns while that takes long. */
export class QueueLink {
  readonly options: CheckedQueue;
  private readonly ended = new AbortController();
  /** Aborted, with the error, when the queue is closed or can no longer work. */
  readonly signal: AbortSignal = this.ended.signal;
  private clients: Promise<Clients> | undefined;
  private nc: NatsConnection | undefined;
  private stopWatching: (() => void) | undefined;
  /** When the server last did what it was asked, and when it was last left for another one. */
  private servedAt = 0;
  private leftAt = 0;
  private warnedAt = -1;

  constructor(options: CheckedQueue) {
    this.options = options;
  }

  /**
   * Runs `request`, which must be safe to repeat. `what` completes "waiting to …".
   *
   * @throws ConnectionError, or the reason of `signal`.
   */
  async ask<V>(
    what: string,
    request: (clients: Clients, hasFailed: boolean) => Promise<V>,
    signal: AbortSignal = this.signal,
  ): Promise<V> {
    this.signal.throwIfAborted();
    signal.throwIfAborted();
    this.clients ??= this.connect();
    const clients = await (this.nc ? this.clients : unlessAborted(this.clients, signal));
    const since = performance.now();
    for (let hasFailed = false; ; hasFailed = true) {
      try {
        const answer = await request(clients, hasFailed);
        this.servedAt = performance.now();
        return answer;
      } catch (cause) {
        this.signal.throwIfAborted();
        signal.throwIfAborted();
        if (cause instanceof RearguardError || cause instanceof RangeError) throw cause;
        if (isFinal(cause, clients.nc))
          throw new ConnectionError(
            `cannot ${what} the queue ${this.options.name}: ${describeThrown(cause)}${inboxHint(cause)}`,
            {
              cause,
            },
          );
        this.noteFailure(what, cause, since, clients.nc);
      }
      await new Promise((resolve) => setTimeout(resolve, RETRY_MS));
      this.signal.throwIfAborted();
      signal.throwIfAborted();
    }
  }

  /** Resolves when the server has all that was sent, or does not answer. */
  flush(): Promise<void> {
    return new Promise((resolve) => {
      const timer = setTimeout(resolve, FLUSH_MS);
      const done = (): void => resolve(clearTimeout(timer));
      Promise.resolve(this.nc?.flush()).then(done, done);
    });
  }

  async close(reason: Error): Promise<void> {
    this.ended.abort(reason);
    await this.clients?.catch(() => undefined);
    this.stopWatching?.();
    await this.flush();
    if (this.nc !== this.options.connection) await this.nc?.close();
  }

  private async connect(): Promise<Clients> {
    const { connection: given, name } = this.options;
    const isGiven = isConnection(given);
    try {
      const nc = isGiven ? given : await dial(given, `rearguard queue ${name}`, this.signal);
      this.nc = nc;
      const stopWarning = isGiven ? warnOfOutages(nc) : undefined;
      const events = nc.status() as AsyncIterable<Status> & { stop(): void };
      this.stopWatching = () => [events.stop(), stopWarning?.()];
      void this.watch(events);
      const { info } = nc;
      if (info) checkServerVersion(info.version, nc.getServer());
      if (info && !info.jetstream && !info.cluster && !('domain' in info))
        throw new ConnectionError(`the NATS server at ${nc.getServer()} has no JetStream: start it with --jetstream`);
      const jsm = await jetstreamManager(nc, { timeout: REQUEST_MS, checkAPI: false });
      return { nc, jsm, js: jetstream(nc, { timeout: REQUEST_MS }) };
    } catch (error) {
      this.signal.throwIfAborted();
      // The next call dials again.
      if (!this.nc) this.clients = undefined;
      throw error;
    }
  }

  /** A fetch or an acknowledgement that the server refuses has no error of its own. */
  private async watch(events: AsyncIterable<Status>): Promise<void> {
    const { stream, consumer } = this.options;
    for await (const event of events) {
      if (event.type !== 'error') continue;
      const { subject = '', message } = event.error as Error & { subject?: string };
      if (!subject.startsWith('$JS.') || !`${subject}.`.includes(`.${stream}.${consumer}.`)) continue;
      const error = `cannot publish to ${subject}: check the permissions of this user (${message})`;
      this.ended.abort(new ConnectionError(error, { cause: event.error }));
    }
  }

  private noteFailure(what: string, cause: unknown, since: number, nc: NatsConnection): void {
    const now = performance.now();
    const { name, message } = cause as Error;
    if (now - since >= NOTICE_MS && this.warnedAt < since && !silentConnections.has(nc)) {
      this.warnedAt = now;
      const why = name === 'JetStreamNotEnabled' ? 'JetStream does not answer' : message;
      warn(`waiting to ${what} the queue ${this.options.name} at ${nc.getServer()}: ${why}`);
    }
    // The line may be dead, or this server cut off from its cluster. Pings would need half a minute, or never tell.
    const isStuck = now - Math.max(since, this.servedAt, this.leftAt) >= RECONNECT_MS;
    if (!isStuck || nc === this.options.connection || (name === 'JetStreamApiError' && !nc.info?.cluster)) return;
    this.leftAt = now;
    leaveServer(nc);
  }
}

const isConnection = (given: CheckedQueue['connection']): given is NatsConnection =>
  typeof given === 'object' && 'publish' in given && typeof given.publish === 'function';

/** The queue subscribes only to its reply inbox. */
const inboxHint = (error: unknown): string =>
  /permissions violation for subscription/i.test((error as Error).message)
    ? '; set inboxPrefix of the connection to a prefix that this user may subscribe to'
    : '';

/** Whether another try cannot help. */
function isFinal(error: unknown, nc: NatsConnection): boolean {
  const { name, message, status, code } = error as Error & { status?: number; code?: number };
  if (nc.isClosed() || nc.isDraining() || /permissions violation|not enabled for account/i.test(message)) return true;
  if (name === 'JetStreamApiError') return code === NOT_CLUSTERED || (status === 400 && code !== NO_PEERS);
  return name === 'InvalidArgumentError' || error instanceof TypeError;
}

/** Settles as `promise` does, or rejects as soon as `signal` is aborted. */
export const unlessAborted = <V>(promise: Promise<V>, signal: AbortSignal): Promise<V> =>
  new Promise((resolve, reject) => void promise.then(resolve, reject).finally(onAbort(signal, reject)));
