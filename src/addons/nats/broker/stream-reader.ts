import type { Msg } from '@nats-io/transport-node';
import { nuid } from '#nats-client';
import { ConnectionError } from '../nats-errors.js';
import type { JetStreamRequests } from './jetstream-requests.js';
import type { Session } from './session.js';
import { NO_ANSWER } from './stream-faults.js';

const TICK_MS = 250;
const HEARTBEAT_MS = 500;
/** After this many ticks without a message or a heartbeat, the consumer counts as lost. */
const SILENT_TICKS = 5;
/** If a round trip takes this many ticks, too many messages are on their way. */
const CONGESTED_TICKS = 3;
/** The server deletes a consumer to which nobody has listened for so long. */
const INACTIVE_MS = 2_000;
const NANOS_PER_MS = 1e6;
/** Status of heartbeats and of flow control. */
const CONTROL = 100;

interface Consumer {
  readonly name: string;
  readonly unsubscribe: () => void;
  delivered: number;
  silentTicks: number;
}

/**
 * Reads a stream through a push consumer, whose flow control limits the bytes on their way. A consumer numbers its
 * messages, so a loss shows. It is never repaired: at any doubt, a new one begins at the first message that is missing.
 */
export class StreamReader {
  private readonly session: Session;
  private readonly requests: JetStreamRequests;
  private readonly stream: string;
  private readonly receive: (sequence: number, bytes: Uint8Array) => void;
  private readonly timer = setInterval(() => this.tick(), TICK_MS);
  private ticks = 0;
  private next: number;
  private consumer: Consumer | undefined;

  constructor(
    session: Session,
    requests: JetStreamRequests,
    stream: string,
    from: number,
    receive: (sequence: number, bytes: Uint8Array) => void,
  ) {
    this.session = session;
    this.requests = requests;
    this.stream = stream;
    this.next = Math.max(1, from);
    this.receive = receive;
    this.restart();
  }

  restart(): void {
    if (this.session.state !== 'connected') return;
    this.dropConsumer();
    const inbox = this.session.inbox();
    const unsubscribe = this.session.subscribe(inbox, (message) => this.read(consumer, message));
    const consumer: Consumer = { name: nuid.next(), unsubscribe, delivered: 0, silentTicks: 0 };
    this.consumer = consumer;
    const config = {
      name: consumer.name,
      deliver_subject: inbox,
      deliver_policy: 'by_start_sequence',
      opt_start_seq: this.next,
      ack_policy: 'none',
      flow_control: true,
      idle_heartbeat: HEARTBEAT_MS * NANOS_PER_MS,
      inactive_threshold: INACTIVE_MS * NANOS_PER_MS,
      mem_storage: true,
      num_replicas: 1,
    };
    const { stream } = this;
    this.requests.call(`CONSUMER.CREATE.${stream}.${consumer.name}`, { stream_name: stream, config }, (...[fault]) => {
      // The server may have handled the deletion first.
      if (this.consumer !== consumer) return fault ? undefined : this.delete(consumer);
      if (fault?.kind === 'refused')
        this.session.fail(new ConnectionError(`cannot read the stream ${stream}: ${fault.message}`));
      else if (fault && fault !== NO_ANSWER) this.dropConsumer();
    });
  }

  stop(): void {
    clearInterval(this.timer);
    this.dropConsumer();
  }

  private read(consumer: Consumer, message: Msg): void {
    consumer.silentTicks = 0;
    if (message.data.length === 0 && message.headers?.code) return this.control(consumer, message);
    // $JS.ACK.[domain.account.]stream.consumer.deliveries.sequence.number.time.pending
    const tokens = (message.reply ?? '').split('.');
    const at = tokens.length > 9 ? 7 : 5;
    if (Number(tokens[at + 1]) !== ++consumer.delivered) return this.restart();
    const sequence = Number(tokens[at]);
    // A consumer begins earlier if its server does not have the first message yet.
    if (sequence < this.next) return;
    // A gap may end a run, so a new consumer must confirm it.
    if (sequence > this.next && consumer.delivered > 1) return this.restart();
    this.next = sequence + 1;
    this.receive(sequence, message.data);
  }

  private control(consumer: Consumer, { headers, reply }: Msg): void {
    if (headers?.code !== CONTROL) return this.dropConsumer();
    const sent = headers.get('Nats-Last-Consumer');
    if (sent && Number(sent) !== consumer.delivered) return this.restart();
    const goOn = reply || headers.get('Nats-Consumer-Stalled');
    if (goOn) this.allowMore(consumer, goOn);
  }

  /**
   * The server doubles what it sends ahead with each answer, up to 32 MB, however slow the line is. Signs of life would wait
   * behind all that. A new consumer begins with little again.
   */
  private allowMore(consumer: Consumer, subject: string): void {
    const askedAt = this.ticks;
    this.roundTrip(consumer, () => {
      if (this.ticks - askedAt >= CONGESTED_TICKS) this.restart();
      else this.session.publish(subject, '');
    });
  }

  private tick(): void {
    const { consumer } = this;
    this.ticks++;
    if (!consumer) return this.restart();
    if (++consumer.silentTicks !== SILENT_TICKS) return;
    // On a slow line, a large message may still be on its way.
    this.roundTrip(consumer, () => {
      if (consumer.silentTicks >= SILENT_TICKS) this.restart();
    });
  }

  /** Waits for an answer that comes the same way as the messages. A ping would turn back at a leaf node. */
  private roundTrip(consumer: Consumer, done: () => void): void {
    this.requests.call(`STREAM.INFO.${this.stream}`, undefined, (...[fault]) => {
      if (this.consumer !== consumer) return;
      if (fault === NO_ANSWER) this.roundTrip(consumer, done);
      else done();
    });
  }

  private dropConsumer(): void {
    const { consumer } = this;
    if (!consumer) return;
    this.consumer = undefined;
    consumer.unsubscribe();
    this.delete(consumer);
  }

  private delete({ name }: Consumer): void {
    this.requests.call(`CONSUMER.DELETE.${this.stream}.${name}`, undefined, () => undefined);
  }
}
