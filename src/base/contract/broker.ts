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
  /** Listens to one subject, without wildcards. Returns what stops it. */
  subscribe(subject: string, receive: (bytes: Uint8Array) => void): () => void;
  /** Says that a whole message, received or sent and confirmed, will not be read again. Its memory may be freed. */
  free?(bytes: Uint8Array): void;
  /** Refers to a stream, which need not exist. */
  stream(name: string, subject: string): BrokerStream;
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

/** A stored sequence of messages. */
export interface BrokerStream {
  readonly name: string;
  /** Creates it and reserves `maxBytes`, or fails as `full`. A stream that exists stays as it is. */
  create(limits: { readonly replicas: number; readonly maxBytes: number }, reply: Reply<StreamInfo>): void;
  info(reply: Reply<StreamInfo>): void;
  /** Stores a message; with `after`, only if that is the last sequence. Replies with its sequence. */
  append(bytes: Uint8Array, after: number | undefined, reply: Reply<number>): void;
  /**
   * Reads each message from sequence `from` on that the stream still has, once and in order, and then those that come.
   * It goes on by itself after any interruption. Returns what stops it.
   */
  follow(from: number, receive: (sequence: number, bytes: Uint8Array) => void): () => void;
  /** Deletes the messages before a sequence. */
  purge(before: number, reply: Reply<undefined>): void;
  delete(reply: Reply<undefined>): void;
}
