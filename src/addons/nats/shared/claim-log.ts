import { ArrayQueue } from '../../../base/collections/array-queue.js';
import type { Broker, BrokerStream, Connector, StreamFault, StreamInfo } from '../../../base/contract/broker.js';
import { ConnectionError, StorageFullError } from '../nats-errors.js';
import { decode, encode } from '../protocol/codec.js';
import { MAX_HEADER_BYTES, readPacket, writePacket } from '../protocol/packet.js';
import { streamOfClaims } from '../protocol/subjects.js';
import { Timers } from '../protocol/timers.js';

const RETRY_MS = 50;
/** How long the server may be reachable and yet store nothing. */
const GIVE_UP_MS = 30_000;
const MAX_STREAM_BYTES = 2 ** 26;
const MIN_STREAM_BYTES = 2 ** 20;
const MAX_ENTRY_BYTES = 2 ** 17;
/** So many controllers are remembered. They come and go. */
const MAX_CONTROLLERS = 10_000;
/** No statement is larger, apart from its `bytes`. */
export const STATEMENT_BYTES = 400;

export interface LogConfig {
  readonly connector: Connector;
  readonly pool: string;
  readonly controller: string;
  readonly replicas: number;
  failed(error: unknown): void;
}

export interface LogReader<S> {
  /** @param writtenAt - set for an entry of this controller that it wrote after the last gap */
  entry(statements: readonly S[], bytes: number, isOwn: boolean, writtenAt: number | undefined): void;
  /** Entries were deleted before they were read, or the whole stream was. */
  gap(isNewStream: boolean): void;
  /** The stream is full, and is being emptied. */
  overflow(): void;
}

/**
 * The stream to which all controllers of a pool append, and which all of them read in the same order. Each has one entry
 * under way, with all that it has had to say since the one before, and repeats it until it has read it back.
 */
export class ClaimLog<S extends { readonly type: string; readonly bytes?: Uint8Array }> {
  /** Sequence of the entry that was read last. */
  position = 0;
  maxBytes: number = MAX_STREAM_BYTES;
  readonly timers: Timers;
  private readonly config: LogConfig;
  private readonly reader: LogReader<S>;
  private readonly outbox = new ArrayQueue<S>();
  /** The last entry of each controller, by which repeated ones are known. */
  private readonly serials = new Map<string, number>();
  private link: { readonly broker: Broker; readonly stream: BrokerStream } | undefined;
  private created: string | undefined;
  private unfollow: (() => void) | undefined;
  private pending: { readonly packet: Uint8Array; writtenAt: number | undefined; isStored: boolean } | undefined;
  private serial = 0;
  private isDue = false;
  private failingSince: number | undefined;
  /** How long entries have been stored while none was read. */
  private unreadMs = 0;
  private flushed: (() => void) | undefined;

  constructor(config: LogConfig, reader: LogReader<S>) {
    this.config = config;
    this.reader = reader;
    this.timers = new Timers(config.connector.clock);
  }

  get entryBytes(): number {
    return Math.min(MAX_ENTRY_BYTES, this.link?.broker.maxMessageBytes ?? MAX_ENTRY_BYTES) - MAX_HEADER_BYTES;
  }

  connect(broker: Broker): void {
    this.link = { broker, stream: streamOfClaims(broker, this.config.pool) };
    this.open();
  }

  say(statement: S): void {
    this.outbox.push(statement);
    this.writeSoon();
  }

  purge(before: number): void {
    // If it fails, the next one makes up for it.
    this.link?.stream.purge(before, () => undefined);
  }

  /** Call this every `ms` while an entry is long in coming back. It may be stored in a stream that has replaced the one that is read. */
  check(ms: number): void {
    if (!this.pending?.isStored) return;
    this.pending.isStored = false;
    this.unreadMs += ms;
    if (this.unreadMs > GIVE_UP_MS)
      this.fail({ kind: 'damaged', message: 'it cannot be read, although the server answers' });
    else this.open();
  }

  /** Stops once all is written, or after `ms`. */
  close(ms: number, done: () => void): void {
    this.flushed = () => {
      this.flushed = this.link = undefined;
      this.timers.stop();
      this.unfollow?.();
      done();
    };
    if (ms === 0 || !this.created || !this.link?.broker.isConnected) return this.flushed();
    this.timers.after(ms, () => this.flushed?.());
    this.writeSoon();
  }

  private open(): void {
    const { maxBytes } = this;
    this.link?.stream.create({ replicas: this.config.replicas, maxBytes }, (...[fault, info]) => {
      if (!fault) return this.opened(info);
      if (fault.kind !== 'full') return this.retry(fault);
      if (maxBytes <= MIN_STREAM_BYTES) return this.fail(fault);
      this.maxBytes /= 4;
      this.open();
    });
  }

  private opened({ created, maxBytes }: StreamInfo): void {
    this.maxBytes = maxBytes;
    if (created !== this.created) {
      this.created = created;
      this.position = 0;
      this.unfollow?.();
      this.unfollow = this.link?.stream.follow(1, (position, bytes) => this.receive(position, bytes));
      this.gap(true);
    }
    this.append();
  }

  private gap(isNewStream: boolean): void {
    if (this.pending) this.pending.writtenAt = undefined;
    this.reader.gap(isNewStream);
  }

  private writeSoon(): void {
    if (this.isDue || this.pending || !this.created) return;
    this.isDue = true;
    this.link?.broker.soon(() => {
      this.isDue = false;
      if (this.outbox.size > 0) this.write();
      else this.flushed?.();
    });
  }

  private write(): void {
    const { outbox, config } = this;
    const statements: S[] = [];
    for (let room = this.entryBytes; outbox.size > 0; ) {
      room -= STATEMENT_BYTES + (outbox.peek()?.bytes?.length ?? 0);
      if (room < 0 && statements.length > 0) break;
      statements.push(outbox.take());
    }
    const packet = writePacket({ kind: 'notice', session: config.controller, sequence: ++this.serial }, [
      encode(statements),
    ]);
    this.pending = { packet, writtenAt: config.connector.clock.now(), isStored: false };
    this.append();
  }

  private append(): void {
    const { pending, position } = this;
    if (!pending) return;
    this.link?.stream.append(pending.packet, undefined, (...[fault, sequence]) => {
      pending.isStored = !fault;
      if (this.pending !== pending) return;
      if (!fault) return sequence <= position ? this.startOver() : undefined;
      if (fault.kind === 'full') {
        this.purge(this.position + 1);
        this.reader.overflow();
      }
      this.retry(fault);
    });
  }

  /** The server has lost entries that were read, as after a power loss. The reader would pass over as many new ones. */
  private startOver(): void {
    this.created = undefined;
    this.open();
  }

  private retry(fault: StreamFault): void {
    const now = this.config.connector.clock.now();
    this.failingSince = this.link?.broker.isConnected ? (this.failingSince ?? now) : undefined;
    if (fault.kind === 'refused' || now - (this.failingSince ?? now) > GIVE_UP_MS) this.fail(fault);
    // An append cannot tell whether the stream is still there.
    else this.timers.after(RETRY_MS, () => this.open());
  }

  private fail({ kind, message }: StreamFault): void {
    if (this.flushed || !this.link) return this.flushed?.();
    const text = `the stream ${this.link.stream.name}, which the option shared needs, cannot be used: ${message}`;
    this.link = undefined;
    this.config.failed(kind === 'full' ? new StorageFullError(`storage full: ${text}`) : new ConnectionError(text));
  }

  private receive(position: number, bytes: Uint8Array): void {
    const { serials } = this;
    if (position !== this.position + 1) this.gap(false);
    this.position = position;
    this.unreadMs = 0;
    const packet = readPacket(bytes);
    if (!packet || packet.sequence <= (serials.get(packet.session) ?? 0)) return;
    serials.delete(packet.session);
    serials.set(packet.session, packet.sequence);
    if (serials.size > MAX_CONTROLLERS) serials.delete(serials.keys().next().value as string);
    const isOwn = packet.session === this.config.controller;
    const writtenAt = isOwn ? this.pending?.writtenAt : undefined;
    if (isOwn) this.pending = this.failingSince = undefined;
    this.reader.entry(decode(packet.body) as S[], bytes.length, isOwn, writtenAt);
    if (isOwn) this.writeSoon();
  }
}
