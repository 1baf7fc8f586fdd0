import { ArrayQueue } from '../../../base/collections/array-queue.js';
import type { BrokerStream, StreamFault } from '../../../base/contract/broker.js';
import { CongestionControl, INITIAL_LIMIT_BYTES } from './congestion-control.js';
import type { Timers } from './timers.js';

/** Bytes that a channel has under way at most. */
export const MAX_LIMIT_BYTES: number = 4 * 2 ** 20;
/** For all channels to one receiver. A server cuts off a client for which 64 MB wait. */
const RECEIVER_BYTES = 32 * 2 ** 20;
export const MIN_LIMIT_BYTES: number = 2 ** 15;
const FIRST_RETRY_MS = 20;
const MAX_RETRY_MS = 500;

/** The limit for each of so many senders to one receiver. It is a power of two, so that it seldom changes. */
export const limitAmong = (senders: number): number =>
  Math.max(MIN_LIMIT_BYTES, Math.min(MAX_LIMIT_BYTES, RECEIVER_BYTES / 2 ** Math.ceil(Math.log2(senders))));

/** Keeps packets until they are confirmed, and sends them as far as the limits allow. */
export class SendBuffer {
  /** Numbers of packets since the start. */
  pushed = 0;
  sent = 0;
  confirmed = 0;
  /** Bytes that are not confirmed, sent or not. */
  backlog = 0;
  /** Bytes that the receiver allows to be under way. */
  limit: number = MAX_LIMIT_BYTES;
  private readonly waiting = new ArrayQueue<Uint8Array>();
  /** The packets from `confirmed` to `sent`. One that is confirmed before its turn leaves a gap. */
  private readonly underWay = new ArrayQueue<Uint8Array | undefined>();
  private bytesUnderWay = 0;
  private readonly waiters = new ArrayQueue<{ readonly until: number; done(): void }>();
  private readonly congestion: CongestionControl;
  private transmit: Transmit | undefined;
  private readonly free: ((packet: Uint8Array) => void) | undefined;

  /** @param free - gets each packet that is confirmed */
  constructor(now: () => number, free?: (packet: Uint8Array) => void) {
    this.congestion = new CongestionControl(now);
    this.free = free;
  }

  /** The largest packet that suits both the receiver and the line. */
  get packetBytes(): number {
    return Math.min(this.limit / 4, Math.max(INITIAL_LIMIT_BYTES, Math.floor(this.congestion.limit / 4)));
  }

  /** Whether the line is not known to carry more than is under way. */
  get isCongested(): boolean {
    return this.bytesUnderWay >= INITIAL_LIMIT_BYTES && this.bytesUnderWay >= this.congestion.limit;
  }

  /** Begins to send. */
  open(transmit: Transmit): void {
    this.transmit = transmit;
    this.fill();
  }

  push(packet: Uint8Array): void {
    this.pushed++;
    this.backlog += packet.length;
    this.waiting.push(packet);
    this.fill();
  }

  confirm(sequence: number): void {
    const packet = this.underWay.at(sequence - this.confirmed);
    if (!packet) return;
    const bytes = packet.length;
    if (this.backlog >= INITIAL_LIMIT_BYTES) this.congestion.confirmed(bytes);
    this.free?.(packet);
    this.underWay.set(sequence - this.confirmed, undefined);
    this.bytesUnderWay -= bytes;
    this.backlog -= bytes;
    for (; this.confirmed < this.sent && !this.underWay.peek(); this.confirmed++) this.underWay.take();
    this.fill();
    while ((this.waiters.peek()?.until ?? Number.POSITIVE_INFINITY) <= this.confirmed) this.waiters.take().done();
  }

  resend(): void {
    for (let sequence = this.confirmed; sequence < this.sent; sequence++) {
      const packet = this.underWay.at(sequence - this.confirmed);
      if (packet) this.transmit?.(packet, sequence);
    }
  }

  /** Calls `done` when all packets so far are confirmed. */
  whenConfirmed(done: () => void): void {
    if (this.confirmed === this.pushed) done();
    else this.waiters.push({ until: this.pushed, done });
  }

  close(): void {
    this.transmit = undefined;
    this.waiters.clear();
  }

  private fill(): void {
    while (this.transmit && this.waiting.size > 0 && this.bytesUnderWay < this.limit && !this.isCongested) {
      const packet = this.waiting.take();
      this.underWay.push(packet);
      this.bytesUnderWay += packet.length;
      this.transmit(packet, this.sent++);
    }
  }
}

type Transmit = (packet: Uint8Array, sequence: number) => void;

/** Sends packets into a stream, each until it is stored. So it may be stored twice, or after a later one. */
export function appendTo(
  stream: BrokerStream,
  buffer: SendBuffer,
  timers: Timers,
  replied: (fault: StreamFault | undefined) => void,
): Transmit {
  const append = (packet: Uint8Array, sequence: number, retryMs = FIRST_RETRY_MS): void =>
    stream.append(packet, undefined, (...[fault]) => {
      replied(fault);
      if (fault) timers.after(retryMs, () => append(packet, sequence, Math.min(MAX_RETRY_MS, 2 * retryMs)));
      else buffer.confirm(sequence);
    });
  return append;
}
