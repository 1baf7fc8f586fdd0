import type { SchedulerLike } from 'rxjs';

/**
 * The way to a message broker: a NATS server, or its stand-in for tests. Everything below works with callbacks and the
 * timers of `clock`, so it can run in virtual time. No callback is called before the call that takes it has returned.
 */
export interface Connector {
  readonly clock: SchedulerLike;
  /** Returns letters and digits that no other process gets. */
  uniqueId(): string;
  /** Returns the time of day in ms, which means about the same on all machines. */
  timeOfDay(): number;
  /**
   * Connects. Returns what disconnects, also while it still connects: it sends what was published, ends all
   * subscriptions, readers and requests without calling their callbacks, and then calls `done`.
   */
  connect(client: BrokerClient): (done: () => void) => void;
}

/** A controller or a host, as its connection sees it. */
export interface BrokerClient {
  readonly role: 'controller' | 'host';
  readonly pool: string;
  /** The name of a host, or the id of a controller. */
  readonly name: string;
  /** Called once. */
  connected(broker: Broker): void;
  /** The connection is back. Messages may have been lost meanwhile. */
  reconnected(): void;
  /** There is no connection, and there will be none. Called at most once. */
  failed(error: unknown): void;
}

/** An open connection. */
export interface Broker {
  readonly isConnected: boolean;
  /** Maximum size of what `publish` and `append` take. */
  readonly maxMessageBytes: number;
  /** Runs `work` once the code that runs now has finished. */
  soon(work: () => void): void;
  /** Sends a message to those who listen now. It may get lost. Never throws. */
  publish(subject: string, bytes: Uint8Array): void;
  /** Asks the server for a sign of life. If none comes, `answered` is not called. */
  ping(answered: () => void): void;
  /** Listens to one subject, whose last token may be `*`. Returns what stops it. */
  subscribe(subject: string, receive: (bytes: Uint8Array) => void): () => void;
  /** Refers to a key-value bucket, which need not exist. */
  bucket(name: string): BrokerBucket;
  /**
   * Refers to a stream, which need not exist. With `subjects`, a wildcard, it is shared: `follow` and `purge` see only
   * the messages of `subject`, so sequences have gaps. They begin at 1 again if it is deleted and created again.
   */
  stream(name: string, subject: string, subjects?: string): BrokerStream;
}

/** Why a request to a stream has failed. */
export interface StreamFault {
  /**
   * - `unavailable`: no answer, or the server is not ready. The request may have had its effect.
   * - `missing`: the server says that there is no such stream. `append` cannot tell this from `unavailable`.
   * - `full`: the stream or the server has no room.
   * - `conflict`: the last message of the stream is not the expected one.
   * - `damaged`: the server has lost the files of the stream. It takes nothing until it is created again.
   * - `refused`: another try cannot help, as with a missing permission.
   */
  readonly kind: 'unavailable' | 'missing' | 'full' | 'conflict' | 'damaged' | 'refused';
  readonly message: string;
}

/** Called once, within seconds. Each request is tried only once. */
export type Reply<V> = (...answer: [fault: undefined, value: V] | [fault: StreamFault, value?: undefined]) => void;

export interface StreamInfo {
  /** Differs after the stream was deleted and created again. */
  readonly created: string;
  /** Sequence of the first message that it still has; above `last`, or 0, if it has none. */
  readonly first: number;
  /** Sequence of the last message that was ever appended, from 1. */
  readonly last: number;
  readonly maxBytes: number;
  /** Number of those who follow it. */
  readonly readers: number;
}

export interface StreamLimits {
  readonly replicas: number;
  /** `Infinity` reserves nothing. */
  readonly maxBytes: number;
  /** The server may delete messages that are older. */
  readonly maxAgeMs?: number;
}

/** A stored sequence of messages. */
export interface BrokerStream {
  readonly name: string;
  /** Creates it and reserves `maxBytes`, or fails as `full`. A stream that exists stays as it is. */
  create(limits: StreamLimits, reply: Reply<StreamInfo>): void;
  info(reply: Reply<StreamInfo>): void;
  /** Stores a message; with `after`, only if that is the last sequence. Replies with its sequence. */
  append(bytes: Uint8Array, after: number | undefined, reply: Reply<number>): void;
  /**
   * Reads each message from sequence `from` on that the stream still has, once and in order, and then those that come.
   * It goes on by itself after any interruption. Returns what stops it.
   */
  follow(from: number, receive: (sequence: number, bytes: Uint8Array) => void): () => void;
  /** Deletes the messages before a sequence. If that is all of them, and the server dies meanwhile, it may count from 1 again. */
  purge(before: number, reply: Reply<undefined>): void;
  delete(reply: Reply<undefined>): void;
}

export interface BucketEntry {
  /** Grows with each write to the bucket. */
  readonly revision: number;
  readonly bytes: Uint8Array;
}

export interface BucketLimits {
  readonly replicas: number;
  readonly maxBytes: number;
  /** The server deletes a value so long after it was written. 0 is never. */
  readonly ttlMs: number;
}

/** A key-value store on the server. It keeps only the last value of a key. */
export interface BrokerBucket {
  /** Creates it and reserves `maxBytes`, or fails as `full`. One that exists stays as it is. Replies with its room. */
  create(limits: BucketLimits, reply: Reply<number>): void;
  get(key: string, reply: Reply<BucketEntry | undefined>): void;
  /** Compare-and-set: fails as `conflict` unless the key has this revision, or 0 if it has no value. Replies with the new one. */
  update(key: string, bytes: Uint8Array, revision: number, reply: Reply<number>): void;
  /** Leaves a value without bytes, which expires like any other. */
  delete(key: string, reply: Reply<void>): void;
}

/** A host or a controller of `inlineNats`. Once it has ended, these methods do nothing. */
export interface InlineClient {
  /**
   * Ends it as if its process were killed. It sends and receives nothing more, so the others have to notice its
   * silence. Then it fails with a `RearguardError` and releases its workers, scheduler and timers.
   */
  kill(): void;
  /**
   * Takes its connection away for a while. It keeps running, but all messages to and from it are lost.
   *
   * @param ms - how long, in milliseconds, from 0.
   * @throws OptionError: `ms` is invalid.
   */
  cutOff(ms: number): void;
}

/** A stand-in for a NATS server. Made by `inlineNats`. */
export interface InlineNats {
  /** @internal */
  readonly connector: Connector;
  /** Bytes that the server stores at this moment. */
  readonly storedBytes: number;
  /**
   * Finds a running host.
   *
   * @param name - the option `host` of its `serveWorkers`.
   * @throws OptionError: there is no such host.
   */
  host(name: string): InlineClient;
  /**
   * Finds a running controller: a `natsPool` with a subscriber, or an `openNatsPool`.
   *
   * @param index - its place among those that are running: 0 is the oldest, and -1 the newest. Default 0.
   * @throws OptionError: there is no such controller.
   */
  controller(index?: number): InlineClient;
  /**
   * Restarts the server. It keeps what it has stored, and loses the messages that are under way.
   *
   * @param ms - how long it is down, in milliseconds, from 0. Default 0.
   * @throws OptionError: `ms` is invalid.
   */
  restart(ms?: number): void;
  /** Deletes all that the server has stored, as an operator might by mistake. */
  deleteStreams(): void;
}
