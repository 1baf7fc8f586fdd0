import type { SchedulerLike } from 'rxjs';
import type { Broker, BrokerStream, StreamFault } from '../../../base/contract/broker.js';
import { type Parts, piecesOf, sizeOf } from './byte-parts.js';
import { encodeParts, newWriter } from './codec.js';
import { readMessage } from './message-codec.js';
import { LENGTH_BYTES, MAX_HEADER_BYTES, type Packet, Reassembler, writePacket } from './packet.js';
import { appendTo, limitAmong, MAX_LIMIT_BYTES, MIN_LIMIT_BYTES, SendBuffer } from './send-buffer.js';
import { Timers } from './timers.js';

const MIB = 2 ** 20;
/** Largest task or result. Both ends hold it several times while it travels. */
const MAX_MESSAGE_BYTES = 128 * MIB;
/** How often the other end is asked about packets that it has not confirmed. */
const PROBE_MS = 100;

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
  /** Where the other end listens. */
  readonly subject: string;
  readonly maxPacketBytes?: number | undefined;
  /** `position` is that in the stream, or 0 if the message came directly. */
  receive(message: In, bytes: number, position: number): void;
  /** A message cannot be read, so the channel is of no more use. */
  unreadable(error: unknown): void;
}

/**
 * One end of a session. Messages arrive once and in order, although the broker loses packets when a connection breaks.
 * Small messages share a packet, large ones are cut into pieces.
 *
 * A broker does not reorder packets. So nothing is sent again on a guess: a probe follows the packets, and the other end
 * says whether it has all that came before.
 */
export class Channel<Out, In> {
  /** Number of packets that have come, without a gap. */
  received = 0;
  private readonly config: ChannelConfig<In>;
  private readonly sendBuffer = new SendBuffer(
    () => this.config.clock.now(),
    (packet) => this.config.broker.free?.(packet),
  );
  private readonly reassembler = new Reassembler();
  private readonly writer = newWriter(16_384);
  private readonly timers: Timers;
  private readonly packetBytes: number;
  private outbox: Uint8Array[] = [];
  private outboxBytes = 0;
  /** Packets that have come before their turn. */
  private readonly early = new Map<number, readonly [Packet, number]>();
  /** The packets of the message that is being put together. */
  private readonly assembling: Uint8Array[] = [];
  private unacknowledgedBytes = 0;
  /** The limit of bytes under way that the other end is to keep. */
  private receiveLimit = MAX_LIMIT_BYTES;
  private resends = 0;
  private isDirect = false;
  private isClosed = false;
  private readonly probeSoon: () => void;

  constructor(config: ChannelConfig<In>) {
    this.config = config;
    this.timers = new Timers(config.clock);
    this.packetBytes = Math.min(config.broker.maxMessageBytes, config.maxPacketBytes ?? MIB);
    this.probeSoon = this.timers.throttled(PROBE_MS, () => this.probe());
  }

  /** Bytes that were given to `send` and are not confirmed. */
  get backlog(): number {
    return this.sendBuffer.backlog + this.outboxBytes;
  }

  /** Number of packets that have arrived, or are stored. */
  get confirmed(): number {
    return this.sendBuffer.confirmed;
  }

  /** Position in the stream of the oldest packet whose message was not passed on yet. */
  get oldest(): number {
    let { oldest } = this.reassembler;
    for (const [, position] of this.early.values()) oldest = Math.min(oldest, position);
    return oldest;
  }

  /** Tells the other end its share of what may be under way to this process, to which so many channels lead. */
  shareAmong(channels: number): void {
    const before = this.receiveLimit;
    this.receiveLimit = limitAmong(channels);
    if (this.receiveLimit !== before && !this.isClosed) this.signal('ack', 0);
  }

  /** Begins to send straight to the other end. */
  open(): void {
    const { broker, subject } = this.config;
    this.isDirect = true;
    this.sendBuffer.open((packet, sequence) => {
      broker.publish(subject, packet);
      // By itself the other end confirms only much more than this.
      if (this.sendBuffer.isCongested && sequence === this.sendBuffer.sent - 1) this.probe();
      else this.probeSoon();
    });
  }

  /** Begins to send into a stream that the other end follows. */
  openInto(stream: BrokerStream, replied: (fault: StreamFault | undefined) => void): void {
    if (!this.isClosed) this.sendBuffer.open(appendTo(stream, this.sendBuffer, this.timers, replied));
  }

  /** Throws, and sends nothing, if the message cannot be cloned or is too large. */
  send(message: Out): void {
    if (this.isClosed) return;
    const parts = encodeParts(message, this.writer);
    const bytes = sizeOf(parts);
    checkMessageSize(bytes);
    const size = LENGTH_BYTES + bytes;
    const bodyBytes = Math.min(this.packetBytes, this.sendBuffer.packetBytes) - MAX_HEADER_BYTES;
    const travelsAlone = parts.length > 1 || size > bodyBytes;
    if (travelsAlone || this.outboxBytes + size > bodyBytes) this.flush();
    if (travelsAlone) {
      const pieces = piecesOf(parts, bodyBytes);
      for (const [index, piece] of pieces.entries()) this.push('piece', piece, index, pieces.length);
      return;
    }
    if (this.outbox.push(parts[0] as Uint8Array) === 1) this.config.broker.soon(this.flush);
    this.outboxBytes += size;
  }

  /** Calls `done` when all messages so far have arrived, or are stored. */
  whenConfirmed(done: () => void): void {
    this.flush();
    this.probe();
    this.sendBuffer.whenConfirmed(done);
  }

  /** Takes a packet of the other end. */
  receive(packet: Packet, position = 0): void {
    if (this.isClosed) return;
    const { kind, sequence, ack, index } = packet;
    const { sendBuffer } = this;
    if (kind === 'ack' || kind === 'gap') sendBuffer.limit = Math.max(MIN_LIMIT_BYTES, packet.count);
    if (this.isDirect)
      while (sendBuffer.confirmed < Math.min(ack, sendBuffer.sent)) sendBuffer.confirm(sendBuffer.confirmed);
    if (kind === 'messages' || kind === 'piece') this.receiveInOrder(packet, position);
    else if (kind === 'probe') this.signal(sequence > this.received ? 'gap' : 'ack', index);
    else if (kind === 'gap' && index === this.resends) {
      this.resends++;
      sendBuffer.resend();
    }
  }

  /** Drops what was not sent. */
  close(): void {
    this.isClosed = true;
    this.sendBuffer.close();
    this.timers.stop();
  }

  private receiveInOrder(packet: Packet, position: number): void {
    if (packet.sequence > this.received) this.early.set(packet.sequence, [packet, position]);
    if (packet.sequence !== this.received) return;
    this.read(packet, position);
    while (this.early.size > 0) {
      const next = this.early.get(this.received);
      if (!next) return;
      this.early.delete(this.received);
      this.read(...next);
    }
  }

  private read(packet: Packet, position: number): void {
    this.received++;
    if (position === 0) this.unacknowledgedBytes += packet.body.length;
    if (this.unacknowledgedBytes >= this.receiveLimit / 4) this.signal('ack', 0);
    this.reassembler.add(packet, position, this.take);
    this.freeWhenRead(packet);
  }

  private freeWhenRead({ bytes, index, count }: Packet): void {
    if (count === 0) return this.config.broker.free?.(bytes);
    this.assembling.push(bytes);
    if (index + 1 >= count) for (const each of this.assembling.splice(0)) this.config.broker.free?.(each);
  }

  private readonly take = (parts: Parts, position: number): void => {
    if (this.isClosed) return;
    let message: In;
    try {
      message = readMessage<In>(parts);
    } catch (error) {
      return this.config.unreadable(error);
    }
    this.config.receive(message, sizeOf(parts), position);
  };

  private readonly flush = (): void => {
    const { outbox } = this;
    if (outbox.length === 0) return;
    this.outbox = [];
    this.outboxBytes = 0;
    this.push('messages', outbox, 0, 0);
  };

  private push(kind: Packet['kind'], parts: readonly Uint8Array[], index: number, count: number): void {
    const { sendBuffer, config, received: ack } = this;
    sendBuffer.push(
      writePacket({ kind, session: config.session, sequence: sendBuffer.pushed, ack, index, count }, parts),
    );
  }

  private probe(): void {
    if (!this.isDirect || this.sendBuffer.confirmed === this.sendBuffer.sent) return;
    this.signal('probe', this.resends);
    this.probeSoon();
  }

  private signal(kind: Packet['kind'], index: number): void {
    const { broker, subject, session } = this.config;
    const { received: ack, receiveLimit: count } = this;
    this.unacknowledgedBytes = 0;
    broker.publish(subject, writePacket({ kind, session, sequence: this.sendBuffer.sent, ack, index, count }));
  }
}
