import { createHash } from 'node:crypto';
import { warn } from '#platform';
import type { Broker, BrokerStream, Connector, Reply, StreamFault, StreamInfo } from '../../../base/contract/broker.js';
import { ConnectionError, RunDeletedError, StorageFullError } from '../nats-errors.js';
import type { CheckedRun } from '../options/check-nats-options.js';
import { streamOfRun } from '../protocol/subjects.js';
import { Timers } from '../protocol/timers.js';

export const RETRY_MS = 50;
/** How long a stream may report fewer messages than it has confirmed: during an election a server may lag behind. */
export const LAG_MS = 30_000;
/** How long a server may be unable to create a stream. */
const SETUP_MS = 30_000;
/** How long that goes without a warning, if its cluster lacks servers. */
const QUIET_MS = 3_000;
/** A request that took longer has waited for this process, too. */
const MAX_REQUEST_MS = 2_000;
/** Of `storageBytes`, for each stream. Servers have round limits: a half could use one up, and leave the next stream nothing. */
const SHARE = 0.45;
const MIN_STREAM_BYTES = 2 ** 16;
/** The pause between two tries to find room grows up to about this. */
const ROOM_PAUSE_MS = 1_000;

export type StreamSymptom = 'takes no messages' | 'cannot be read';

/** The two streams of a run, with requests that are repeated while the server does not answer. */
export class RunStore {
  readonly broker: Broker;
  readonly connector: Connector;
  readonly options: CheckedRun;
  readonly timers: Timers;
  /** Who leads, the checkpoints, and how the run has ended. */
  readonly state: BrokerStream;
  /** What hosts have answered. */
  readonly results: BrokerStream;
  readonly failed: (error: unknown) => void;
  /** How long records have been tried in vain. Time without a server does not count. */
  private unstoredMs = 0;
  /** How long the run has waited for room to begin or to be taken over. */
  private waitedMs = 0;
  /** The smallest size that was too large for the state, since the last pause. */
  private refusedBytes = Number.POSITIVE_INFINITY;
  private readonly changed: () => void;

  constructor(
    broker: Broker,
    connector: Connector,
    options: CheckedRun,
    failed: (error: unknown) => void,
    changed: () => void,
  ) {
    this.broker = broker;
    this.connector = connector;
    this.options = options;
    this.failed = failed;
    this.changed = changed;
    this.timers = new Timers(connector.clock);
    this.state = streamOfRun(broker, options.name, options.run, 'state');
    this.results = streamOfRun(broker, options.name, options.run, 'results');
  }

  get isWaitingForRoom(): boolean {
    return this.waitedMs > 0;
  }

  /** Creates a stream unless it exists. It reserves its room, on a small server less. Only a stream without a limit can take that room away. */
  create(stream: BrokerStream, done: (info: StreamInfo) => void, full: (fault: StreamFault) => void): void {
    const { replicas, storageBytes } = this.options;
    const { clock } = this.connector;
    const until = clock.now() + SETUP_MS;
    let warnAt = clock.now() + QUIET_MS;
    // The state comes first, and must leave room for the results.
    const shrink = stream === this.state ? 8 : 4;
    const attempt = (maxBytes: number): void =>
      stream.create({ replicas, maxBytes: Math.max(MIN_STREAM_BYTES, Math.floor(maxBytes)) }, (...[fault, info]) => {
        if (fault?.kind === 'full' && stream === this.state) this.refusedBytes = maxBytes;
        if (fault?.kind === 'unavailable' && /peers|too few servers/.test(fault.message) && clock.now() >= warnAt) {
          warnAt = Number.POSITIVE_INFINITY;
          warn(`waiting for servers to hold ${stream.name} (${fault.message}): check that all have joined the cluster`);
        }
        if (!fault) done(info);
        else if (fault.kind === 'full' && maxBytes > MIN_STREAM_BYTES) attempt(maxBytes / shrink);
        else if (fault.kind === 'full') full(fault);
        else if (fault.kind === 'refused' || clock.now() > until) this.fail(stream, fault);
        else this.timers.after(RETRY_MS, () => attempt(maxBytes));
      });
    let bytes = storageBytes * SHARE;
    // While this run asks in vain, its state takes room that another run could begin with.
    while (bytes >= this.refusedBytes) bytes /= shrink;
    attempt(bytes);
  }

  /** Makes the next state smaller than one that has left no room for the results. Returns false if it cannot be. */
  shrinkState({ maxBytes }: StreamInfo): boolean {
    this.refusedBytes = Math.min(this.refusedBytes, maxBytes);
    return maxBytes > MIN_STREAM_BYTES;
  }

  /** Calls `again` after a pause, or fails if the pauses have added up to `storageTimeout`. */
  awaitRoom(stream: BrokerStream, fault: StreamFault, again: () => void): void {
    const leftMs = this.options.storageTimeout - this.waitedMs;
    if (leftMs <= 0) return this.fail(stream, fault);
    // Runs that try in step would take the room from each other every time. A hash keeps virtual time repeatable.
    const jitter = createHash('sha256').update(this.connector.uniqueId()).digest().readUInt8() / 256;
    const ms = Math.min(leftMs, Math.ceil(Math.min(RETRY_MS + this.waitedMs, ROOM_PAUSE_MS) * (0.5 + jitter)));
    this.waitedMs += ms;
    this.refusedBytes = Number.POSITIVE_INFINITY;
    this.changed();
    this.timers.after(ms, again);
  }

  foundRoom(): void {
    if (!this.isWaitingForRoom) return;
    this.waitedMs = 0;
    this.changed();
  }

  /** Answers with undefined if the stream does not exist. */
  info(stream: BrokerStream, done: (info: StreamInfo | undefined) => void): void {
    stream.info(this.orAgain(stream, done, () => this.info(stream, done)));
  }

  /** Appends to the state. Before another try, wait for `info`: then only a broken stream fails again and again. */
  appendState(packet: Uint8Array, after: number, reply: Reply<number>): void {
    const { clock } = this.connector;
    const beganAt = clock.now();
    this.state.append(packet, after, (...answer) => {
      const kind = answer[0]?.kind;
      const ms = RETRY_MS + Math.min(clock.now() - beganAt, MAX_REQUEST_MS);
      this.unstoredMs = kind === 'unavailable' || kind === 'damaged' ? this.unstoredMs + ms : 0;
      if (this.unstoredMs > 2 * LAG_MS) this.broken(this.state, 'takes no messages');
      else reply(...answer);
    });
  }

  broken(stream: BrokerStream, symptom: StreamSymptom): void {
    const advice = 'look in its log for a disk that was full or has failed, restart it, and start the run again';
    const unless = symptom === 'cannot be read' ? 'unless somebody has paused its consumer, ' : '';
    const message = `it ${symptom}, although the server answers: ${unless}${advice}`;
    this.fail(stream, { kind: 'damaged', message });
  }

  /** Deletes both streams, unless they belong to a later run by now. The state is last: it says what is left over. */
  delete(created: string, done: () => void): void {
    const { state, results } = this;
    const again = (): void => this.delete(created, done);
    this.info(state, (info) => {
      if (info?.created !== created) return done();
      results.delete(this.orAgain(results, () => state.delete(this.orAgain(state, done, again)), again));
    });
  }

  fail({ name }: BrokerStream, { kind, message }: StreamFault): void {
    const advice = 'free some room on the server, or raise its max_file_store or the option storageBytes';
    if (kind === 'full') this.failed(new StorageFullError(`storage full: ${name} has no room (${message}): ${advice}`));
    else this.failed(new ConnectionError(`the stream ${name} cannot be used: ${message}`));
  }

  deleted({ name }: BrokerStream): void {
    this.failed(
      new RunDeletedError(`the stream ${name} was deleted or purged while its run was going on: start the run again`),
    );
  }

  lostMessages({ name }: BrokerStream): void {
    this.failed(new ConnectionError(`the server has lost messages of ${name} that it had confirmed`));
  }

  private orAgain<V>(stream: BrokerStream, done: (value: V | undefined) => void, again: () => void): Reply<V> {
    return (...[fault, value]) => {
      if (!fault || fault.kind === 'missing') done(value);
      else if (fault.kind === 'refused') this.fail(stream, fault);
      else this.timers.after(RETRY_MS, again);
    };
  }
}
