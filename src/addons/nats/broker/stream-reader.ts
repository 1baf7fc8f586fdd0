import type { ConsumerMessages, JsMsg, StreamInfo } from '@nats-io/jetstream';
import { jetstream } from '#nats-jetstream';
import { warn } from '#platform';
import { ConnectionError } from '../nats-errors.js';
import type { JetStream, StreamNames } from './nats-stream.js';
import type { Session } from './session.js';
import { NO_ANSWER } from './stream-faults.js';

/** Time is counted in ticks, so that an event loop that was blocked does not blame the server. */
const TICK_MS = 250;
/** After this many ticks without a message or a heartbeat, the consumer is in doubt. */
const SILENT_TICKS = 5;
/** After this many ticks in which the server was there but gave no consumer, the user is told. */
const NOTICE_TICKS = 40;
/** The server deletes a consumer from which nobody has pulled for so long. */
const INACTIVE_MS = 2_000;
/** Signs of life wait behind the messages that are under way. So there are only a few. */
const PULLS = { max_messages: 16, threshold_messages: 8, idle_heartbeat: 500, expires: 30_000 };

interface Reading {
  name?: string;
  messages?: ConsumerMessages;
  delivered: number;
  silentTicks: number;
}

/**
 * Reads a stream through the ordered consumer of the client, with a watchdog. At any doubt, a new consumer begins at the
 * first message that is missing.
 */
export class StreamReader {
  private readonly session: Session;
  private readonly jetStream: JetStream;
  private readonly stream: StreamNames;
  private readonly receive: (sequence: number, bytes: Uint8Array) => void;
  private readonly timer = setInterval(() => this.tick(), TICK_MS);
  private next: number;
  private isStopped = false;
  private created: string | undefined;
  private reading: Reading | undefined;
  /** Why the server gives no consumer, and for how long. */
  private trouble: { why: string; ticks: number } | undefined;

  constructor(
    session: Session,
    jetStream: JetStream,
    stream: StreamNames,
    from: number,
    receive: (sequence: number, bytes: Uint8Array) => void,
  ) {
    this.session = session;
    this.jetStream = jetStream;
    this.stream = stream;
    this.next = Math.max(1, from);
    this.receive = receive;
    this.restart();
  }

  restart(): void {
    if (this.session.state !== 'connected') return;
    this.drop();
    const reading: Reading = { delivered: 0, silentTicks: 0 };
    this.reading = reading;
    this.jetStream.requests.ask(this.consume(reading), (...[fault]) => {
      if (this.reading !== reading) return this.release(reading);
      if (fault?.kind === 'unavailable' || fault?.kind === 'full') this.trouble ??= { why: fault.message, ticks: 0 };
      else if (fault) this.trouble = undefined;
      if (fault?.kind !== 'refused') return this.drop();
      this.session.fail(new ConnectionError(`cannot read the stream ${this.stream.name}: ${fault.message}`));
    });
  }

  stop(): void {
    this.isStopped = true;
    clearInterval(this.timer);
    this.drop();
  }

  /** Resolves when this consumer is of no more use. */
  private async consume(reading: Reading): Promise<void> {
    const { requests, manager } = this.jetStream;
    const { name, subject, subjects } = this.stream;
    const connection = Object.create(requests.connection);
    const consumer = await jetstream(connection).consumers.get(name, {
      opt_start_seq: this.next,
      inactive_threshold: INACTIVE_MS + 4 * Math.ceil(requests.answerMs),
      ...(subjects && { filter_subjects: subject }),
    });
    reading.name = (await consumer.info(true)).name;
    const found = subjects && (await manager.streams.info(name));
    if (this.reading !== reading || (found && this.countsAgain(found))) return;
    // The client would repair the consumer too, with timers and subscriptions that outlive its `stop`.
    connection.request = () => new Promise(() => undefined);
    this.trouble = undefined;
    reading.messages = await consumer.consume({ ...PULLS, callback: (message) => this.read(reading, message) });
    if (this.reading !== reading) return this.release(reading);
    for await (const event of reading.messages.status()) {
      if (event.type === 'reset' || event.type === 'consumer_deleted' || event.type === 'no_responders') return;
      if (event.type !== 'heartbeat') continue;
      // The client notices a lost message only by the next one.
      if (event.lastConsumerSequence > reading.delivered) return;
      reading.silentTicks = 0;
    }
  }

  /** Whether the stream was made again, or has forgotten its last sequence. */
  private countsAgain({ created, state }: StreamInfo): boolean {
    const isAnother = created !== (this.created ?? created) || state.last_seq < this.next - 1;
    this.created = created;
    if (isAnother) this.next = 1;
    return isAnother;
  }

  private read(reading: Reading, { seq, data }: JsMsg): void {
    if (this.reading !== reading) return;
    reading.silentTicks = 0;
    reading.delivered++;
    // A consumer begins earlier if its server does not have the first message yet.
    if (seq < this.next) return;
    // A gap may end a run, so a new consumer must confirm it.
    if (seq > this.next && reading.delivered > 1 && !this.stream.subjects) return this.restart();
    this.next = seq + 1;
    // Answers pass through promises. A message must not overtake one, or the stream would seem to have lost it.
    process.nextTick(() => this.deliver(seq, data));
  }

  private deliver(sequence: number, bytes: Uint8Array): void {
    try {
      if (!this.isStopped) this.receive(sequence, bytes);
    } catch (thrown) {
      this.session.fail(thrown);
    }
  }

  private tick(): void {
    const { reading, trouble } = this;
    if (trouble && this.session.state === 'connected' && ++trouble.ticks === NOTICE_TICKS)
      warn(`waiting to read the stream ${this.stream.name}, for which the server creates no consumer: ${trouble.why}`);
    if (!reading) this.restart();
    else if (reading.messages && ++reading.silentTicks === SILENT_TICKS) this.confirmSilence(reading);
  }

  /** A large message may still be on its way, so this waits for an answer behind it. A ping would turn back at a leaf node. */
  private confirmSilence(reading: Reading): void {
    const { requests, manager } = this.jetStream;
    requests.ask(manager.streams.info(this.stream.name), (...[fault]) => {
      if (this.reading !== reading || reading.silentTicks < SILENT_TICKS) return;
      if (fault === NO_ANSWER) this.confirmSilence(reading);
      else this.restart();
    });
  }

  private drop(): void {
    const { reading } = this;
    this.reading = undefined;
    if (reading) this.release(reading);
  }

  private release(reading: Reading): void {
    reading.messages?.stop();
    if (reading.name) this.jetStream.manager.consumers.delete(this.stream.name, reading.name).catch(() => undefined);
    reading.name = '';
  }
}
