import type { SchedulerLike } from 'rxjs';
import { ArrayQueue } from '../../../base/collections/array-queue.js';
import type { Broker, BrokerStream, StreamFault } from '../../../base/contract/broker.js';
import { encode, newWriter } from './codec.js';
import { readMessage } from './message-codec.js';
import { LENGTH_BYTES, MAX_HEADER_BYTES, type Packet, piecesOf, Reassembler, writePacket } from './packet.js';
import { Timers } from './timers.js';

const MIB = 2 ** 20;
/** Largest task or result. Both ends hold it several times while it travels. */
const MAX_MESSAGE_BYTES = 128 * MIB;
/** On a slow line, a sign of life waits behind one packet of each session. */
export const MAX_PACKET_BYTES: number = 2 ** 18;
const FIRST_RETRY_MS = 20;
const MAX_RETRY_MS = 500;
/** After one or two such times without a packet, an empty one follows. */
export const KEEPALIVE_MS = 2_000;

export function checkMessageSize(bytes: number): void {
  if (bytes > MAX_MESSAGE_BYTES) {
    const size = `${Math.ceil(bytes / MIB)} MiB are more than the ${MAX_MESSAGE_BYTES / MIB} MiB`;
    throw new RangeError(`${size} that can travel between machines: send a path or a key instead of the data`);
  }
}

export interface ChannelConfig<In> {
  readonly broker: Broker;
  readonly clock: SchedulerLike;
  readonly session: string;
  /** What the other end follows. */
  readonly stream: BrokerStream;
  readonly maxPacketBytes?: number | undefined;
  /** `position` is that in the stream that it came from. */
  receive(message: In, bytes: number, position: number): void;
  /** A message cannot be read, so the channel is of no more use. */
  unreadable(error: unknown): void;
  /** The server has lost a packet that it had stored. */
  lost(): void;
  /** The server has answered a try to store a packet. */
  replied?(fault: StreamFault | undefined): void;
}

/**
 * One end of a session. It stores one packet at a time, so the stream has them in order. Messages that come meanwhile
 * share the next packet (group commit), and a large one is cut into pieces.
 */
export class Channel<Out, In> {
  /** Numbers of packets that have come, and that are stored. */
  received = 0;
  confirmed = 0;
  /** Bytes that were given to `send` and are not stored. */
  backlog = 0;
  /** Why the last try to store a packet has failed. */
  fault: StreamFault | undefined;
  private readonly config: ChannelConfig<In>;
  private readonly reassembler = new Reassembler();
  private readonly writer = newWriter(16_384);
  private readonly timers: Timers;
  private readonly bodyBytes: number;
  /** Messages, and what waits until those before it are stored. */
  private readonly outbox = new ArrayQueue<Uint8Array | (() => void)>();
  private state: 'new' | 'idle' | 'storing' | 'closed' = 'new';

  constructor(config: ChannelConfig<In>) {
    const { broker, clock, maxPacketBytes = MAX_PACKET_BYTES } = config;
    this.config = config;
    this.timers = new Timers(clock);
    this.bodyBytes = Math.min(broker.maxMessageBytes, maxPacketBytes, MAX_PACKET_BYTES) - MAX_HEADER_BYTES;
  }

  /** Position in the stream of the oldest packet whose message was not passed on yet. */
  get oldest(): number {
    return this.reassembler.oldest;
  }

  /** Begins to send. */
  open(): void {
    if (this.state !== 'new') return;
    this.state = 'idle';
    this.flush();
  }

  /** Only the packet that follows a lost one shows the loss. */
  keepAlive(): void {
    let before = 0;
    this.timers.every(KEEPALIVE_MS, () => {
      if (this.state === 'idle' && this.confirmed === before) this.store('messages', [[]], () => undefined);
      before = this.confirmed;
    });
  }

  /** Throws, and sends nothing, if the message cannot be cloned or is too large. */
  send(message: Out): void {
    if (this.state === 'closed') return;
    const bytes = encode(message, this.writer);
    checkMessageSize(bytes.length);
    this.backlog += bytes.length;
    this.outbox.push(bytes);
    if (this.outbox.size === 1) this.config.broker.soon(() => this.flush());
  }

  /** Calls `done` when all messages so far are stored. */
  whenConfirmed(done: () => void): void {
    if (this.backlog === 0) return done();
    this.outbox.push(done);
    this.flush();
  }

  /** Takes a packet of the other end. One whose confirmation was lost is stored twice. */
  receive(packet: Packet, position: number): void {
    if (this.state === 'closed' || packet.sequence < this.received) return;
    if (packet.sequence > this.received) return this.config.lost();
    this.received++;
    this.reassembler.add(packet, position, this.take);
  }

  /** Drops what was not sent. */
  close(): void {
    this.state = 'closed';
    this.outbox.clear();
    this.timers.stop();
  }

  private readonly take = (bytes: Uint8Array, position: number): void => {
    if (this.state === 'closed') return;
    let message: In;
    try {
      message = readMessage<In>(bytes);
    } catch (error) {
      return this.config.unreadable(error);
    }
    this.config.receive(message, bytes.length, position);
  };

  private flush(): void {
    if (this.state !== 'idle' || this.outbox.size === 0) return;
    const messages: Uint8Array[] = [];
    const waiters: (() => void)[] = [];
    let room = this.bodyBytes;
    for (let next = this.outbox.peek(); next; next = this.outbox.peek()) {
      if (typeof next === 'function') waiters.push(next);
      else if (messages.length > 0 && LENGTH_BYTES + next.length > room) break;
      else {
        messages.push(next);
        room -= LENGTH_BYTES + next.length;
      }
      this.outbox.take();
    }
    const stored = (): void => {
      for (const { length } of messages) this.backlog -= length;
      for (const done of waiters) done();
    };
    if (room >= 0) return this.store('messages', [messages], stored);
    const pieces = piecesOf(messages[0] as Uint8Array, this.bodyBytes).map((piece) => [piece]);
    this.store('piece', pieces, stored);
  }

  /** Stores a packet for each body, one after the other, and tries each until it is stored. */
  private store(kind: Packet['kind'], bodies: readonly Uint8Array[][], stored: () => void): void {
    const { session, stream, replied } = this.config;
    const append = (index: number, retryMs: number): void => {
      const packet = writePacket(
        { kind, session, sequence: this.confirmed, index, count: bodies.length },
        bodies[index],
      );
      stream.append(packet, undefined, (...[fault]) => {
        if (this.state === 'closed') return;
        this.fault = fault;
        replied?.(fault);
        if (this.state !== 'storing') return;
        if (fault) return this.timers.after(retryMs, () => append(index, Math.min(MAX_RETRY_MS, 2 * retryMs)));
        this.confirmed++;
        if (index + 1 < bodies.length) return append(index + 1, FIRST_RETRY_MS);
        stored();
        if (this.state === 'storing') this.state = 'idle';
        this.flush();
      });
    };
    this.state = 'storing';
    append(0, FIRST_RETRY_MS);
  }
}
