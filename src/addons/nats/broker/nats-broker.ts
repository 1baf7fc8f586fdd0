import type { NatsConnection, Status } from '@nats-io/transport-node';
import { jetstreamManager } from '#nats-jetstream';
import type { Broker, BrokerBucket, BrokerClient, BrokerStream } from '../../../base/contract/broker.js';
import { ConnectionError } from '../nats-errors.js';
import { requestsTo } from '../protocol/subjects.js';
import { leaveServer } from './dial.js';
import { JetStreamRequests } from './jetstream-requests.js';
import { natsBucket } from './nats-bucket.js';
import { type JetStream, natsStream } from './nats-stream.js';
import { checkServerVersion } from './server-version.js';
import { closedError, Session } from './session.js';
import { NO_RESPONDERS } from './stream-faults.js';
import { StreamReader } from './stream-reader.js';

/** Headers count towards `max_payload`. */
const HEADER_BYTES = 128;
/** How often a host without work asks whether its server still belongs to its cluster. */
const PROBE_MS = 2_000;

/** A NATS connection, as one controller or host uses it. */
export class NatsBroker implements Broker {
  maxMessageBytes = 0;
  private readonly nc: NatsConnection;
  private readonly client: BrokerClient;
  private readonly session: Session;
  private readonly requests: JetStreamRequests;
  private readonly readers = new Set<StreamReader>();
  /** It is there before the client gets this broker. */
  private jetStream!: JetStream;
  private readonly isOwn: boolean;
  private isAnnounced = false;
  private failedProbes = 0;

  /** @param isOwn - whether nobody else uses the connection */
  constructor(nc: NatsConnection, client: BrokerClient, fail: (error: unknown) => void, isOwn = false) {
    if (nc.isClosed()) throw new ConnectionError('the connection that was given is closed');
    this.nc = nc;
    this.client = client;
    this.isOwn = isOwn;
    this.session = new Session(nc, fail);
    this.requests = new JetStreamRequests(nc, this.session, () => {
      if (isOwn && nc.info?.cluster) leaveServer(nc);
    });
  }

  /** Tells the client what happens to the connection, until `signal` is aborted. Resolves when all is released. */
  serve(signal: AbortSignal): Promise<void> {
    const events = this.nc.status() as AsyncIterable<Status> & { stop(): void };
    const probes = this.isOwn && this.client.role === 'host' ? setInterval(() => this.probe(), PROBE_MS) : undefined;
    return new Promise((resolve) => {
      signal.addEventListener('abort', () => {
        clearInterval(probes);
        events.stop();
        for (const reader of this.readers) reader.stop();
        this.requests.clear();
        resolve(this.session.close());
      });
      this.watch(events, signal).catch(this.session.fail);
    });
  }

  get isConnected(): boolean {
    return this.session.state === 'connected';
  }

  soon(work: () => void): void {
    void Promise.resolve().then(work);
  }

  publish(subject: string, bytes: Uint8Array): void {
    this.session.publish(subject, bytes);
  }

  ping(answered: () => void): void {
    if (this.isConnected)
      this.nc.flush().then(
        () => this.isConnected && answered(),
        () => undefined,
      );
  }

  subscribe(subject: string, receive: (bytes: Uint8Array) => void): () => void {
    return this.session.subscribe(subject, (message) => receive(message.data));
  }

  bucket(name: string): BrokerBucket {
    return natsBucket(this.requests, name);
  }

  stream(name: string, subject: string, subjects?: string): BrokerStream {
    const names = { name, subject, subjects };
    return {
      ...natsStream(this.jetStream, names),
      follow: (from, receive) => {
        if (this.session.state === 'closed') return () => undefined;
        const reader = new StreamReader(this.session, this.jetStream, names, from, receive);
        this.readers.add(reader);
        return () => {
          this.readers.delete(reader);
          reader.stop();
        };
      },
    };
  }

  private async watch(events: AsyncIterable<Status>, signal: AbortSignal): Promise<void> {
    const manager = await jetstreamManager(this.requests.connection, { checkAPI: false });
    this.jetStream = { requests: this.requests, manager, client: manager.jetstream() };
    if (!signal.aborted) this.checkServer();
    for await (const event of events) {
      if (signal.aborted) return;
      if (event.type === 'disconnect') this.lost();
      else if (event.type === 'reconnect') this.back();
      else if (event.type === 'error') this.refused(event.error);
    }
    if (!signal.aborted) throw closedError(await this.nc.closed());
  }

  private checkServer(): void {
    const { info } = this.nc;
    // A connection that was given may be reconnecting.
    if (!info) return;
    const server = this.nc.getServer();
    checkServerVersion(info.version, server);
    this.maxMessageBytes = info.max_payload - HEADER_BYTES;
    if (info.jetstream) return this.announce();
    // Another server of the cluster may have it.
    this.requests.ask(this.jetStream.manager.getAccountInfo(), (...[fault]) => {
      if (fault !== NO_RESPONDERS && fault?.kind !== 'refused') return this.announce();
      this.session.fail(
        new ConnectionError(`the NATS server at ${server} has no JetStream: start it with --jetstream`),
      );
    });
  }

  private announce(): void {
    if (this.isAnnounced) return;
    this.isAnnounced = true;
    this.client.connected(this);
  }

  /** A server that is cut off from its cluster still answers pings. A host that writes nothing would stay there unseen. */
  private probe(): void {
    if (!this.isAnnounced || !this.isConnected || !this.nc.info?.cluster || this.readers.size > 0) return;
    // A whole cluster answers even if the stream is missing.
    requestsTo(this, this.client.pool, this.client.name).info((...[fault]) => {
      this.failedProbes = fault?.kind === 'unavailable' && this.isConnected ? this.failedProbes + 1 : 0;
      if (this.failedProbes === 2) leaveServer(this.nc);
    });
  }

  private lost(): void {
    this.failedProbes = 0;
    this.session.state = 'reconnecting';
    this.requests.failAll({ kind: 'unavailable', message: 'the connection was lost' });
  }

  private back(): void {
    this.session.state = 'connected';
    if (!this.isAnnounced) return this.checkServer();
    for (const reader of this.readers) reader.restart();
    this.client.reconnected();
  }

  private refused(cause: Error): void {
    const { operation, subject = '' } = cause as { operation?: string; subject?: string };
    if (operation !== 'publish' || !this.session.hasPublished(subject)) return;
    const message = `cannot publish to ${subject}: check the permissions of this user (${cause.message})`;
    if (!this.requests.refuse(subject, message)) this.session.fail(new ConnectionError(message, { cause }));
  }
}
