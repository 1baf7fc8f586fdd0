import { Subscription } from 'rxjs';
import type { Broker, BrokerBucket, BrokerClient, BrokerStream, Reply } from '../../../base/contract/broker.js';
import { rxjsClock } from '../../../platform/clocks.js';
import { soon } from '../../../pool/extension.js';
import { BucketStore } from './bucket-store.js';
import { DelayLine } from './delay-line.js';
import type { Conditions, InlineMessage } from './inline-nats-options.js';
import { type Answer, fault, type Position, type StoredBucket, type StreamStore } from './stream-store.js';

/** How long a request waits for an answer that is lost. */
const REQUEST_MS = 1_500;
/** How long a reader of a stream takes to notice that it has missed a message. */
const GAP_MS = 100;

/** What all connections of one `inlineNats` share. */
export interface InlineServer extends Conditions {
  readonly store: StreamStore;
  /** In the order in which they were opened. */
  readonly connections: Set<InlineConnection>;
}

/** Lasts from one outage to the next. */
type Socket = Record<InlineMessage['direction'], DelayLine> & { readonly whileOpen: Subscription };

/** The connection of one host or controller to an inline server. */
export class InlineConnection implements Broker {
  readonly client: BrokerClient;
  readonly maxMessageBytes: number;
  private readonly server: InlineServer;
  private phase: 'connecting' | 'open' | 'failed' | 'closed' = 'connecting';
  private socket: Socket | undefined;
  private outage: { readonly until: number; readonly timer: Subscription } | undefined;
  private readonly listeners = new Set<{ readonly subject: string; readonly receive: (bytes: Uint8Array) => void }>();
  /** Each starts a reader of a stream on a new socket. */
  private readonly readers = new Set<() => void>();
  private readonly requests = new Subscription();

  constructor(server: InlineServer, client: BrokerClient) {
    this.server = server;
    this.client = client;
    this.maxMessageBytes = server.maxMessageBytes;
    server.connections.add(this);
    soon(() => this.phase === 'connecting' && !this.outage && this.connect());
  }

  get isConnected(): boolean {
    return this.socket !== undefined;
  }

  soon(work: () => void): void {
    soon(work);
  }

  publish(subject: string, bytes: Uint8Array): void {
    if (bytes.length > this.maxMessageBytes) return;
    const sent = new Uint8Array(bytes);
    this.send('to-server', () => {
      for (const connection of this.server.connections) connection.deliver(subject, sent);
    });
  }

  ping(answered: () => void): void {
    this.send('to-server', () => this.send('from-server', answered));
  }

  subscribe(subject: string, receive: (bytes: Uint8Array) => void): () => void {
    const listener = { subject, receive };
    this.listeners.add(listener);
    return () => void this.listeners.delete(listener);
  }

  bucket(name: string): BrokerBucket {
    const { store } = this.server;
    const ask = <V>(serve: (bucket: StoredBucket) => Answer<V>, reply: Reply<V>): void =>
      this.request(() => {
        const bucket = store.buckets.get(name);
        return bucket ? serve(bucket) : fault('unavailable', `no answer: bucket ${name} may be missing`);
      }, reply);
    return {
      create: (limits, reply) => this.request(() => store.createBucket(name, new BucketStore(limits)), reply),
      get: (key, reply) => ask((bucket) => [undefined, bucket.get(key)], reply),
      delete: (key, reply) =>
        ask<unknown>(
          (bucket) => bucket.update(key, new Uint8Array(), bucket.get(key)?.revision ?? 0),
          reply as Reply<unknown>,
        ),
      update: (key, bytes, revision, reply) => {
        const sent = new Uint8Array(bytes);
        const fits = sent.length <= this.maxMessageBytes;
        ask((bucket) => (fits ? bucket.update(key, sent, revision) : fault('refused', 'message too large')), reply);
      },
    };
  }

  stream(name: string, subject: string, subjects?: string): BrokerStream {
    const filter = subjects && subject;
    const { store } = this.server;
    return {
      name,
      create: ({ maxBytes }, reply) => this.request(() => store.create(name, maxBytes), reply),
      info: (reply) => this.request(() => store.info(name), reply),
      append: (bytes, after, reply) => {
        const sent = new Uint8Array(bytes);
        const fits = sent.length <= this.maxMessageBytes;
        this.request(
          () => (fits ? store.append(name, subject, sent, after) : fault('refused', 'message too large')),
          reply,
        );
      },
      follow: (from, receive) => this.follow(name, filter, from, receive),
      purge: (before, reply) => this.request(() => store.purge(name, filter, before), reply),
      delete: (reply) => this.request(() => store.delete(name), reply),
    };
  }

  /** Loses what is under way, and connects again after `ms`, or when a longer outage is over. */
  cutOff(ms: number): void {
    const until = rxjsClock.now() + ms;
    if (!this.server.connections.has(this) || (this.outage && this.outage.until >= until)) return;
    this.socket?.['to-server'].cut();
    this.hangUp();
    this.outage = { until, timer: rxjsClock.schedule(() => this.connect(), ms) };
  }

  /** Ends the connection without a word to anybody else. What was sent before still arrives. */
  fail(error: unknown): void {
    if (!this.server.connections.delete(this)) return;
    this.phase = 'failed';
    this.hangUp();
    soon(() => this.phase === 'failed' && this.client.failed(error));
  }

  close(done: () => void): void {
    const line = this.socket?.['to-server'] ?? new DelayLine();
    this.server.connections.delete(this);
    this.phase = 'closed';
    this.hangUp();
    this.requests.unsubscribe();
    line.send(done, 0);
  }

  private connect(): void {
    const isFirst = this.phase === 'connecting';
    this.phase = 'open';
    this.outage = undefined;
    this.socket = { 'to-server': new DelayLine(), 'from-server': new DelayLine(), whileOpen: new Subscription() };
    for (const start of this.readers) start();
    if (isFirst) this.client.connected(this);
    else this.client.reconnected();
  }

  private hangUp(): void {
    this.outage?.timer.unsubscribe();
    this.socket?.['from-server'].cut();
    this.socket?.whileOpen.unsubscribe();
    this.socket = undefined;
  }

  /** Returns whether the message is on its way. */
  private send(direction: InlineMessage['direction'], arrive: () => void): boolean {
    if (!this.socket) return false;
    try {
      const ms = this.server.travelMs({ role: this.client.role, name: this.client.name, direction });
      if (ms !== undefined) this.socket?.[direction].send(arrive, ms);
      return ms !== undefined;
    } catch (error) {
      this.fail(error);
      return false;
    }
  }

  private deliver(subject: string, bytes: Uint8Array): void {
    const wildcard = `${subject.slice(0, subject.lastIndexOf('.'))}.*`;
    for (const listener of this.listeners) {
      if (listener.subject !== subject && listener.subject !== wildcard) continue;
      this.send('from-server', () => this.listeners.has(listener) && listener.receive(bytes.slice()));
    }
  }

  private request<V>(serve: () => Answer<V>, reply: Reply<V>): void {
    const { socket } = this;
    const open = new Subscription();
    let isUnderWay = true;
    const settle = (answer: Answer<V>): void => {
      if (open.closed) return;
      open.unsubscribe();
      reply(...answer);
    };
    // As on a real connection, a request does not fail because the line is slow.
    const check = (): void => (isUnderWay && socket === this.socket ? wait() : settle(fault('unavailable', 'timeout')));
    const wait = (): void => open.add(rxjsClock.schedule(check, REQUEST_MS));
    this.requests.add(open);
    if (!socket) return soon(() => settle(fault('unavailable', 'not connected')));
    wait();
    isUnderWay = this.send('to-server', () => {
      const answer = serve();
      isUnderWay = this.send('from-server', () => settle(answer));
    });
  }

  private follow(
    name: string,
    filter: string | undefined,
    from: number,
    receive: (sequence: number, bytes: Uint8Array) => void,
  ): () => void {
    let next: Position = { sequence: from };
    let reading = Subscription.EMPTY;
    const arrive = ({ sequence, created }: Position, bytes: Uint8Array): void => {
      const isAnotherStream = filter && created !== next.created;
      if ((sequence < next.sequence && !isAnotherStream) || !this.readers.has(start)) return;
      next = { sequence: sequence + 1, created };
      receive(sequence, bytes.slice());
    };
    const start = (): void => {
      reading.unsubscribe();
      if (!this.socket) return;
      reading = new Subscription();
      this.socket.whileOpen.add(reading);
      let hasGap = false;
      const forward = (at: Position, bytes: Uint8Array): void => {
        if (hasGap || this.send('from-server', () => arrive(at, bytes))) return;
        hasGap = true;
        reading.add(rxjsClock.schedule(start, GAP_MS));
      };
      reading.add(this.server.store.read(name, filter, next, forward));
    };
    this.readers.add(start);
    start();
    return () => {
      this.readers.delete(start);
      reading.unsubscribe();
    };
  }
}
