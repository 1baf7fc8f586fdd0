import type { Msg, MsgHdrs } from '@nats-io/transport-node';
import { NANOS_PER_MS } from './streams.js';

export const ACK = '+ACK';

/** A delivered message. It is reserved for this process until `ack` or `nak` is called; later calls are ignored. */
export class Lease {
  /** The same for each delivery. It includes the timestamp, because a recreated stream reuses sequence numbers. */
  readonly id: string;
  readonly subject: string;
  readonly data: Uint8Array;
  readonly headers: MsgHdrs | undefined;
  /** The position of the message in its stream, from 1. */
  readonly sequence: number;
  /** The number of times that the message has been delivered, from 1. */
  readonly deliveries: number;
  /** The position of this delivery among all deliveries of the JetStream consumer, to any process. */
  readonly deliverySequence: number;
  /** The latest delivery of the message. */
  message: Msg;
  private readonly settle: (lease: Lease, reply: string) => void;

  constructor(message: Msg, settle: (lease: Lease, reply: string) => void) {
    // The format is $JS.ACK.[<domain>.<account>.]<stream>.<consumer>, followed by the numbers.
    const tokens = (message.reply as string).split('.');
    const [deliveries, sequence, deliverySequence, timestamp] = tokens.slice(tokens.length === 9 ? 4 : 6);
    this.id = `${sequence}-${timestamp}`;
    this.subject = message.subject;
    this.data = message.data;
    this.headers = message.headers;
    this.sequence = Number(sequence);
    this.deliveries = Number(deliveries);
    this.deliverySequence = Number(deliverySequence);
    this.message = message;
    this.settle = settle;
  }

  /** Tells the server that the message is processed. */
  ack(): void {
    this.settle(this, ACK);
  }

  /** Returns the message to the server, which redelivers it after `delay` milliseconds. */
  nak(delay = 0): void {
    this.settle(this, delay > 0 ? `-NAK ${JSON.stringify({ delay: Math.round(delay * NANOS_PER_MS) })}` : '-NAK');
  }

  /** Restarts the server's `ack_wait` timer. */
  working(): void {
    this.send('+WPI');
  }

  send(reply: string): void {
    try {
      this.message.respond(reply);
    } catch {
      // The connection is closed. The next fetch reports that, and the server redelivers the message.
    }
  }
}
